--------------------------- MODULE ProgressMutants ---------------------------
(* Variants of Progress with one bug each, which an invariant must detect. *)
EXTENDS Progress

NoLine(i) == 0
NoLoyalty(i) == FALSE
VoteForAnyone(i, from, t) == t >= term[i]
=============================================================================
