---------------------------- MODULE MovesMutants ----------------------------
(* What Moves would be with one thing wrong in it, each of which some invariant must find.                                          *)
EXTENDS Moves

Nothing == <<>>
Always(x) == TRUE
Never(x) == FALSE
NoGap(l, request) == FALSE
FromRoute(l, seq) == l = route
=============================================================================
