/* A distant caller against near callers that take and release the lock at any time, each with a greater stamp.

   Property: if the distant caller's first attempt finds the lock free at a majority, it wins that attempt or the next.
   The retry uses the fences of the replies so far, which may be those of a bare majority.

   Deliberately broken:
   -DRESERVE=0   a stale vote does not reserve the lock
   -DOWNFENCE=0  the reservation stores no own fence, so other names of its group raise the shared one
   Not modelled: a reservation that expires before the retry arrives; safety (quorum-fence, quorum-lock). */
#ifndef RESERVE
#define RESERVE 1
#endif
#ifndef OWNFENCE
#define OWNFENCE 1
#endif
#define NODES 3
#define FENCES 5
#define NEAR 1
#define DISTANT 2

byte key[NODES]; byte fence[NODES];

active [NODES] proctype near() {
end: do
  :: d_step { key[_pid] == 0 && fence[_pid] < FENCES -> key[_pid] = NEAR; fence[_pid]++ }
  :: d_step { key[_pid] == NEAR -> key[_pid] = 0 }
  :: d_step { !OWNFENCE && fence[_pid] < FENCES -> fence[_pid]++ }
  od
}

active proctype distant() {
  byte n; byte found; byte above; byte yes;
  for (n : 0 .. NODES - 1) {                                     /* the first attempt, with a stale stamp */
    if
    :: d_step { key[n] == 0 ->
         found++; above = (fence[n] > above -> fence[n] : above); key[n] = (RESERVE -> DISTANT : 0) }
    :: skip                                                      /* held, or no reply */
    fi
  };
  for (n : 0 .. NODES - 1) { yes = yes + (key[n] != NEAR && above + 1 > fence[n]) };
  assert(found <= NODES / 2 || yes > NODES / 2)
}
