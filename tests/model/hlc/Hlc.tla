-------------------------------- MODULE Hlc --------------------------------
(* Hybrid logical clocks in a group whose wall clocks are off by at most Skew, except for one   *)
(* arbitrary clock. Causes precede effects, no timestamp is more than Skew + OffsetMax ahead of *)
(* true time, timestamps more than OffsetMax ahead are rejected, and committed timestamps       *)
(* increase across leader changes and restarts.                                                 *)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
  Nodes,
  Liars,        \* the minority of nodes whose wall clocks may show anything within Far
  Skew,         \* the maximum error of a correct wall clock
  OffsetMax,    \* how far a received timestamp may be ahead of the receiver's wall clock
  Far,
  TimeMax,      \* bound on true time
  PerTime,      \* the maximum number of events per unit of time
  Logged,       \* whether events are entries of a leader's log, or messages without a leader
  Logical       \* the range of a timestamp's logical counter, which is 4,096 in the code

VARIABLES
  now,          \* true time
  wall,         \* each node's wall clock
  latest,       \* each node's clock: units * Logical + count
  past,         \* the greatest timestamp among the causes of the node's next event
  words,        \* all sent messages: a timestamp and its causes
  events,       \* the number of events in this unit of time
  leader,
  held,         \* the timestamp of the last entry in each node's log
  committed,    \* the timestamp of the last committed entry
  ordered       \* whether all timestamps exceed their causes, and all commits are in order

vars == <<now, wall, latest, past, words, events, leader, held, committed, ordered>>

Max(a, b) == IF a > b THEN a ELSE b
Physical(stamp) == stamp \div Logical
Quorum == Cardinality(Nodes) \div 2 + 1
(* The extreme errors suffice to find violations, because smaller errors lie between them. *)
Offsets(n) == IF n \in Liars THEN {-Far, Far} ELSE {-Skew, Skew}

(* Operators that mutants replace. *)
Stamp(n) == Max(wall[n] * Logical, latest[n] + 1)
Accepts(n, stamp) == Physical(stamp) - wall[n] <= OffsetMax
ClockOfNewLeader(n) == Max(latest[n], held[n])

(* Wall clocks advance with time, and may jump within their error bounds. *)
Walls(t) == {w \in [Nodes -> t - Far..t + Far] : \A n \in Nodes : w[n] - t \in Offsets(n)}

Init ==
  /\ now = 0
  /\ wall \in Walls(0)
  /\ latest = [n \in Nodes |-> 0]
  /\ past = [n \in Nodes |-> -1]
  /\ words = {}
  /\ events = 0
  /\ leader \in Nodes
  /\ held = [n \in Nodes |-> -1]
  /\ committed = -1
  /\ ordered = TRUE

Pass ==
  /\ now < TimeMax
  /\ now' = now + 1
  /\ events' = 0
  /\ wall' \in Walls(now + 1)
  /\ UNCHANGED <<latest, past, words, leader, held, committed, ordered>>

(* An event at node n: the leader appends an entry, or any node sends a message. *)
Event(n, entry) ==
  LET stamp == Stamp(n) IN
  /\ events < PerTime /\ events' = events + 1
  /\ entry = Logged /\ (entry => n = leader)
  /\ latest' = [latest EXCEPT ![n] = stamp]
  /\ past' = [past EXCEPT ![n] = Max(@, stamp)]
  /\ ordered' = (ordered /\ stamp > past[n])
  /\ held' = IF entry THEN [held EXCEPT ![n] = stamp] ELSE held
  /\ words' = words \cup {[stamp |-> stamp, past |-> past'[n], entry |-> entry]}
  /\ UNCHANGED <<now, wall, leader, committed>>

(* A message arrives. If its timestamp is too far ahead, the whole message is rejected. *)
Hear(n, word) ==
  /\ Accepts(n, word.stamp)
  /\ latest' = [latest EXCEPT ![n] = Max(@, word.stamp)]
  /\ past' = [past EXCEPT ![n] = Max(@, word.past)]
  /\ held' = IF word.entry /\ word.stamp > held[n] THEN [held EXCEPT ![n] = word.stamp] ELSE held
  /\ UNCHANGED <<now, wall, words, events, leader, committed, ordered>>

Commit ==
  /\ held[leader] > committed
  /\ Cardinality({n \in Nodes : held[n] >= held[leader]}) >= Quorum
  /\ committed' = held[leader]
  /\ UNCHANGED <<now, wall, latest, past, words, events, leader, held, ordered>>

(* Only a node with all committed entries can be elected. Other logs are truncated to its log. *)
TakeOver(n) ==
  /\ Logged /\ n # leader /\ held[n] >= committed
  /\ leader' = n
  /\ latest' = [latest EXCEPT ![n] = ClockOfNewLeader(n)]
  /\ held' = [m \in Nodes |-> IF held[m] > held[n] THEN held[n] ELSE held[m]]
  /\ words' = {word \in words : ~word.entry \/ word.stamp <= held[n]}
  /\ past' = [past EXCEPT ![n] = Max(@, held[n])]
  /\ UNCHANGED <<now, wall, events, committed, ordered>>

(* The node keeps its log and forgets its clock. Only the log is a cause of its later events. *)
Restart(n) ==
  /\ Logged /\ n # leader
  /\ latest' = [latest EXCEPT ![n] = 0]
  /\ past' = [past EXCEPT ![n] = -1]
  /\ UNCHANGED <<now, wall, words, events, leader, held, committed, ordered>>

Next ==
  \/ Pass \/ Commit
  \/ \E n \in Nodes :
       Event(n, Logged) \/ TakeOver(n) \/ Restart(n) \/ \E word \in words : Hear(n, word)
Spec == Init /\ [][Next]_vars

Honest == Nodes \ Liars
Symmetry == Permutations(Honest)
(* The state without messages that are outdated for all nodes, if no node can restart. *)
New(word) == Logged \/ \E n \in Nodes : word.stamp > latest[n] \/ word.past > past[n]
View == <<now, wall, latest, past, {word \in words : New(word)}, events, leader, held, committed, ordered>>

-----------------------------------------------------------------------------
CausesFirst == ordered

CommitsGrow == [][committed' # committed => committed' > committed]_vars
(* The leader's next entry is later than all committed entries. *)
LeaderAhead == Stamp(leader) > committed

(* A correct node is never further ahead of true time than this. One extra unit allows for the *)
(* events of the current unit.                                                                 *)
Bounded == \A n \in Honest : Physical(latest[n]) <= now + Skew + OffsetMax + 1
CommitBounded == Physical(committed) <= now + Skew + OffsetMax + 1
=============================================================================
