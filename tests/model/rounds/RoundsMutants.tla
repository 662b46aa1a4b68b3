---------------------------- MODULE RoundsMutants ----------------------------
(* Variants of Rounds with one bug each, which an invariant must detect. *)
EXTENDS Rounds

AllFollowers == Cardinality(Followers)
WaitForFullRound(all, onTheWay) == all - onTheWay >= RoundMax
=============================================================================
