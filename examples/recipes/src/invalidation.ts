import type { Holdfast } from 'holdfast';

/** If this rejects, call it again. */
export async function updateProduct(
  holdfast: Holdfast,
  id: number,
  update: () => Promise<unknown>, // resolves after the commit
) {
  try {
    await update();
  } finally {
    // An update that rejects may have been committed anyway.
    await holdfast.forget(`product:${id}`);
  }
}
