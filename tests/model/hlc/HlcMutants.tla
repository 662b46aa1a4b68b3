----------------------------- MODULE HlcMutants -----------------------------
(* Variants of Hlc with one bug each, which an invariant must detect. *)
EXTENDS Hlc

WallAlone(n) == wall[n] * Logical
AcceptAll(n, stamp) == TRUE
LeadWithOwnClock(n) == latest[n]
=============================================================================
