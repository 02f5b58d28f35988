/** Sets an entry, and deletes the oldest one if the map then has more than `maxSize`. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, maxSize: number): void {
  map.set(key, value);
  if (map.size > maxSize) map.delete(map.keys().next().value as K);
}
