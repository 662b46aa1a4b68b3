------------------------------- MODULE Rounds -------------------------------
(* The commit latency of an accepted mutation under a stable leader. With a reachable quorum it *)
(* is at most two round trips under any load, because mutations that arrive during a round are  *)
(* sent together as soon as that round ends. Between reachable servers no message is lost, and  *)
(* each is handled within DelayMax units.                                                       *)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS
  Followers,    \* the leader's followers
  Reached,      \* the reachable followers
  DelayMax,     \* units
  RoomMax,      \* the maximum number of uncommitted mutations; further ones are rejected
  RoundMax,     \* the maximum number of mutations that are batched during a round
  Bound         \* the maximum commit latency, in units

VARIABLES
  waiting,      \* the ages of the uncommitted mutations, oldest first
  sent,         \* how many of them were sent
  held,         \* how many of them each follower has
  messages      \* in flight: "entries" or "held", each with a count of uncommitted mutations

vars == <<waiting, sent, held, messages>>

Quorum == (Cardinality(Followers) + 1) \div 2
Gathered == Len(waiting) - sent

Init == waiting = <<>> /\ sent = 0 /\ held = [f \in Followers |-> 0] /\ messages = {}

(* The leader's decision whenever it is woken. See Group::has_proposals_due. *)
Due(all, onTheWay) == all > onTheWay /\ (onTheWay = 0 \/ all - onTheWay >= RoundMax)
Entries(all) == {[kind |-> "entries", with |-> f, upto |-> all, age |-> 0] : f \in Reached}
SendDue(all, onTheWay, others) ==
  IF Due(all, onTheWay) THEN sent' = all /\ messages' = others \cup Entries(all)
  ELSE sent' = onTheWay /\ messages' = others

Admit ==
  /\ Len(waiting) < RoomMax
  /\ waiting' = Append(waiting, 0)
  /\ SendDue(Len(waiting) + 1, sent, messages)
  /\ UNCHANGED held

Pass ==
  /\ waiting # <<>>
  /\ \A m \in messages : m.age < DelayMax
  /\ waiting' = [k \in 1..Len(waiting) |-> waiting[k] + 1]
  /\ messages' = {[m EXCEPT !.age = @ + 1] : m \in messages}
  /\ UNCHANGED <<sent, held>>

(* Streams preserve the order. *)
Oldest(m) == \A other \in messages : other.kind = m.kind /\ other.with = m.with => m.upto <= other.upto

Hold(m) ==
  /\ m.kind = "entries" /\ Oldest(m)
  /\ messages' = (messages \ {m}) \cup {[m EXCEPT !.kind = "held", !.age = 0]}
  /\ UNCHANGED <<waiting, sent, held>>

Less(n, k) == IF n > k THEN n - k ELSE 0
Committed(h) == CHOOSE k \in 0..sent : /\ Cardinality({f \in Followers : h[f] >= k}) >= Quorum
                                       /\ \A l \in k + 1..sent : Cardinality({f \in Followers : h[f] >= l}) < Quorum
(* All counts refer to uncommitted mutations, so a commit reduces each of them equally. *)
Learn(m) ==
  LET h == [held EXCEPT ![m.with] = IF m.upto > @ THEN m.upto ELSE @]
      k == Committed(h)
      rest == {[o EXCEPT !.upto = @ - k] : o \in {o \in messages \ {m} : o.upto > k}}
  IN  /\ m.kind = "held" /\ Oldest(m)
      /\ waiting' = SubSeq(waiting, k + 1, Len(waiting))
      /\ held' = [f \in Followers |-> Less(h[f], k)]
      /\ SendDue(Len(waiting) - k, sent - k, rest)

Next == Admit \/ Pass \/ \E m \in messages : Hold(m) \/ Learn(m)
Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
InTime == \A k \in 1..Len(waiting) : waiting[k] <= Bound
Bounded == Len(waiting) <= RoomMax /\ sent <= Len(waiting)
=============================================================================
