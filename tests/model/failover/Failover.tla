------------------------------ MODULE Failover ------------------------------
(* One Raft group with hot standbys, as seen by its players. A confirmed entry is never lost and  *)
(* never published early, an operation takes effect once however often it is sent, and at most    *)
(* one leader serves.                                                                             *)
(*                                                                                                *)
(* Messages are modeled as the history of everything that was sent (asked, ballots, said, acked). *)
(* A replica may receive any of them at any later time, repeatedly or never, so loss, delay,      *)
(* duplication and reordering need no actions of their own. Time is a count of ticks, and clock   *)
(* drift is part of the constants Promise and Lease.                                              *)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  Replicas,     \* all replicas that may ever exist
  Founders,     \* the initial voters
  NoOne,        \* the absence of a replica
  SeqMax,       \* the player's operations are 1..SeqMax, in this order
  TermMax,      \* bound: the last term with an election
  LenMax,       \* bound: the maximum length of the log
  LostMax,      \* bound: the number of replicas that may lose their disks
  Promise,      \* minimum ticks for which a voter refuses other votes after leader contact
  Lease,        \* maximum ticks for which a lease lasts after its heartbeat was sent
  Transfers,    \* whether leaders transfer their leadership
  LateStore,    \* whether a leader's write may complete after its followers' writes
  VotesTell     \* whether vote requests and rejections carry the commit index

VARIABLES
  (* Persistent state of each replica *)
  term, vote, log,
  (* Volatile state of each replica *)
  role,         \* "follower", "candidate", "leader", or "lost" if its disk is gone for good
  commit,       \* the commit index
  quiet,        \* ticks until the replica may vote again
  beat,         \* a leader's heartbeat: its remaining ticks, the replicas that responded, and
                \* the number of entries that were published when it was sent
  (* History of messages *)
  asked,        \* vote requests
  ballots,      \* votes
  said,         \* per term: the leader's log and commit index, as far as they were sent
  acked,        \* per term and replica: the length of the stored part of that log
  handed,       \* the terms in which a leadership transfer began
  (* The player *)
  shown         \* the committed entries that were published to the player

disk == <<term, vote, log>>
memory == <<role, commit, quiet, beat>>
words == <<asked, ballots, said, acked, handed>>
vars == <<disk, memory, words, shown>>

Terms == 1..TermMax
Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
LastTerm(l) == IF l = <<>> THEN 0 ELSE l[Len(l)].term
IsPrefix(a, b) == Len(a) <= Len(b) /\ SubSeq(b, 1, Len(a)) = a
Agree(a, b) == IsPrefix(a, b) \/ IsPrefix(b, a)

Entry(t, kind, seq, voters) == [term |-> t, kind |-> kind, seq |-> seq, voters |-> voters]
First(t) == Entry(t, "first", 0, {})

-----------------------------------------------------------------------------
(* As in raft-rs, a membership change takes effect when a replica knows that it is committed. *)

Places(l, upto, kind) == {k \in 1..upto : l[k].kind = kind}
Last(places) == CHOOSE k \in places \cup {0} : \A other \in places : other <= k

MembersAt(l, upto) ==
  LET joints == Places(l, upto, "joint")
      joint == Last(joints)
      before == Last(joints \ {joint})
      old == IF before = 0 THEN Founders ELSE l[before].voters
  IN  IF joint = 0 THEN [voters |-> Founders, outgoing |-> {}]
      ELSE IF Last(Places(l, upto, "leave")) > joint THEN [voters |-> l[joint].voters, outgoing |-> {}]
      ELSE [voters |-> l[joint].voters, outgoing |-> old]
Members(i) == MembersAt(log[i], commit[i])

MostOf(some, all) == 2 * Cardinality(some \cap all) > Cardinality(all)
IsQuorum(some, members) ==
  /\ MostOf(some, members.voters)
  /\ members.outgoing = {} \/ MostOf(some, members.outgoing)

(* A replica whose log contains the end of a joint configuration knows that its start is *)
(* committed.                                                                            *)
KnownCommitted(l) ==
  LET leave == Last(Places(l, Len(l), "leave")) IN Last({k \in Places(l, Len(l), "joint") : k < leave})

-----------------------------------------------------------------------------
(* Operators that mutants replace. *)

FreeToVote(i, force) == quiet[i] = 0 \/ force
FreeToGrant(i, request) == FreeToVote(i, request.force)
QuietAfterRestart == Promise
VoteAfterRestart(i) == vote[i]
MayHeartbeat(i) == term[i] \notin handed
UpToDate(request, l) == \/ request.last > LastTerm(l)
                        \/ request.last = LastTerm(l) /\ request.len >= Len(l)
ShownAtProposal(l) == shown
MayCommit(i, k) == log[i][k].term = term[i]
QuietAtNewTerm(i) == quiet[i]
Replaceable == {i \in Replicas : role[i] = "lost"}

ReadFrom(i) == beat[i].from
(* Bounds with notices replace this. *)
Notices == FALSE

Lost == {i \in Replicas : role[i] = "lost"}
Up(i) == role[i] # "lost"
(* The leader's first entry is committed, and therefore all earlier entries are. *)
Open(i) == role[i] = "leader" /\ commit[i] > 0 /\ log[i][commit[i]].term = term[i]
Leased(i) == beat[i].left > 0 /\ IsQuorum(beat[i].got, Members(i))
Serving(i) == Open(i) /\ Leased(i)

-----------------------------------------------------------------------------
NoBeat == [left |-> 0, got |-> {}, from |-> 0]

Init ==
  /\ term = [i \in Replicas |-> 0]
  /\ vote = [i \in Replicas |-> NoOne]
  /\ log = [i \in Replicas |-> <<>>]
  /\ role = [i \in Replicas |-> "follower"]
  /\ commit = [i \in Replicas |-> 0]
  /\ quiet = [i \in Replicas |-> 0]
  /\ beat = [i \in Replicas |-> NoBeat]
  /\ asked = {} /\ ballots = {} /\ handed = {}
  /\ said = [t \in Terms |-> [log |-> <<>>, commit |-> 0]]
  /\ acked = [t \in Terms |-> [i \in Replicas |-> 0]]
  /\ shown = <<>>

(* Leader i appends an entry to its log, from which the entry can be sent. *)
Write(i, entry) ==
  LET t == term[i] longer == Append(log[i], entry)
  IN  /\ Len(longer) <= LenMax
      /\ log' = [log EXCEPT ![i] = longer]
      /\ said' = [said EXCEPT ![t] = [log |-> longer, commit |-> commit[i]]]
      /\ acked' = [acked EXCEPT ![t][i] = IF LateStore THEN @ ELSE Len(longer)]

(* Initial state for membership bounds: one initial voter was elected unanimously, and another *)
(* has since lost its disk.                                                                    *)
InitLost ==
  \E leader, gone \in Founders :
    /\ leader # gone
    /\ term = [i \in Replicas |-> IF i \in Founders THEN 1 ELSE 0]
    /\ vote = [i \in Replicas |-> IF i \in Founders THEN leader ELSE NoOne]
    /\ log = [i \in Replicas |-> IF i \in Founders THEN <<First(1)>> ELSE <<>>]
    /\ role = [i \in Replicas |-> IF i = leader THEN "leader" ELSE IF i = gone THEN "lost" ELSE "follower"]
    /\ commit = [i \in Replicas |-> IF i = leader THEN 1 ELSE 0]
    /\ quiet = [i \in Replicas |-> 0]
    /\ beat = [i \in Replicas |-> NoBeat]
    /\ asked = {[term |-> 1, from |-> leader, force |-> FALSE, last |-> 0, len |-> 0]}
    /\ ballots = {[term |-> 1, from |-> i, for |-> leader] : i \in Founders}
    /\ handed = {}
    /\ said = [t \in Terms |-> IF t = 1 THEN [log |-> <<First(1)>>, commit |-> 1] ELSE [log |-> <<>>, commit |-> 0]]
    /\ acked = [t \in Terms |-> [i \in Replicas |-> IF t = 1 /\ i \in Founders THEN 1 ELSE 0]]
    /\ shown = <<First(1)>>

(* The parts of a step that moves replica i to term t, as a follower or a candidate. *)
Enter(i, t, as, for) ==
  /\ term' = [term EXCEPT ![i] = t]
  /\ vote' = [vote EXCEPT ![i] = for]
  /\ role' = [role EXCEPT ![i] = as]
  /\ beat' = [beat EXCEPT ![i] = NoBeat]

(* With pre-vote, a replica campaigns only if others agree. Here it may campaign at any time. *)
Campaign(i, force) ==
  /\ role[i] \in {"follower", "candidate"}
  /\ i \in Members(i).voters \cup Members(i).outgoing
  /\ term[i] < TermMax
  /\ FreeToVote(i, force)
  /\ force => role[i] = "follower" /\ term[i] \in handed
  /\ Enter(i, term[i] + 1, "candidate", i)
  /\ asked' = asked \cup {[term |-> term[i] + 1, from |-> i, force |-> force,
                           last |-> LastTerm(log[i]), len |-> Len(log[i])]}
  /\ ballots' = ballots \cup {[term |-> term[i] + 1, from |-> i, for |-> i]}
  /\ UNCHANGED <<log, commit, quiet, said, acked, handed, shown>>

Grant(i, request) ==
  /\ Up(i) /\ request.from # i
  /\ FreeToGrant(i, request)
  /\ \/ request.term > term[i]
     \/ request.term = term[i] /\ role[i] = "follower" /\ vote[i] \in {NoOne, request.from}
  /\ UpToDate(request, log[i])
  /\ Enter(i, request.term, "follower", request.from)
  /\ ballots' = ballots \cup {[term |-> request.term, from |-> i, for |-> request.from]}
  /\ UNCHANGED <<log, commit, quiet, asked, said, acked, handed, shown>>

(* Any message of a higher term updates the term, even a rejected request. It revokes no promise. *)
Learn(i, t) ==
  /\ Up(i) /\ t > term[i] /\ \E j \in Replicas : term[j] = t
  /\ Enter(i, t, "follower", NoOne)
  /\ quiet' = [quiet EXCEPT ![i] = QuietAtNewTerm(i)]
  /\ UNCHANGED <<log, commit, words, shown>>

(* The leader appends its first entry in the same step. *)
Lead(i) ==
  /\ role[i] = "candidate"
  /\ IsQuorum({b.from : b \in {b \in ballots : b.term = term[i] /\ b.for = i}}, Members(i))
  /\ role' = [role EXCEPT ![i] = "leader"]
  /\ Write(i, First(term[i]))
  /\ UNCHANGED <<term, vote, commit, quiet, beat, asked, ballots, handed, shown>>

(* Stores the missing ones of the first k entries of term t's leader, and learns that c of them *)
(* are committed.                                                                               *)
Receive(i, t, k, c) ==
  LET theirs == SubSeq(said[t].log, 1, k) IN
  /\ Up(i) /\ t >= term[i] /\ ~(t = term[i] /\ role[i] = "leader")
  /\ t > term[i] \/ role[i] = "candidate" \/ k > acked[t][i] \/ c > commit[i]
  /\ Enter(i, t, "follower", IF t = term[i] THEN vote[i] ELSE NoOne)
  /\ log' = [log EXCEPT ![i] = IF IsPrefix(theirs, @) THEN @ ELSE theirs]
  /\ commit' = [commit EXCEPT ![i] = Max(@, c)]
  /\ acked' = [acked EXCEPT ![t][i] = Max(@, k)]
  /\ UNCHANGED <<quiet, asked, ballots, said, handed, shown>>
(* The commit indices that a message with the first k entries may carry. *)
CommitsSaid(t, k) == {c \in 0..k : KnownCommitted(SubSeq(said[t].log, 1, k)) <= c /\ c <= said[t].commit}

(* Vote requests and their rejections carry the sender's commit index. *)
Overhear(i, j, c) ==
  /\ VotesTell /\ Up(i) /\ role[i] # "leader"
  /\ commit[i] < c /\ c <= commit[j] /\ c <= Len(log[i]) /\ log[i][c].term = log[j][c].term
  /\ commit' = [commit EXCEPT ![i] = c]
  /\ UNCHANGED <<disk, role, quiet, beat, words, shown>>

Store(i) ==
  /\ role[i] = "leader" /\ acked[term[i]][i] < Len(log[i])
  /\ acked' = [acked EXCEPT ![term[i]][i] = Len(log[i])]
  /\ UNCHANGED <<disk, memory, asked, ballots, said, handed, shown>>

(* Committed entries are published in the same step, which weakens none of the properties below. *)
Commit(i, k) ==
  /\ role[i] = "leader" /\ commit[i] < k /\ k <= Len(log[i])
  /\ MayCommit(i, k)
  /\ IsQuorum({j \in Replicas : acked[term[i]][j] >= k}, Members(i))
  /\ commit' = [commit EXCEPT ![i] = k]
  /\ said' = [said EXCEPT ![term[i]].commit = k]
  /\ shown' = IF Len(shown) < k THEN SubSeq(log[i], 1, k) ELSE shown
  /\ UNCHANGED <<disk, role, quiet, beat, asked, ballots, acked, handed>>

-----------------------------------------------------------------------------
(* The lease is measured from the time when a heartbeat was sent, however late the response is. *)

Heartbeat(i) ==
  /\ role[i] = "leader" /\ Lease > 0 /\ MayHeartbeat(i)
  /\ beat' = [beat EXCEPT ![i] = [left |-> Lease, got |-> {i},
                                  from |-> IF Notices THEN Len(shown) ELSE 0]]
  /\ UNCHANGED <<disk, role, commit, quiet, words, shown>>

Answer(i, j) ==
  /\ role[i] = "leader" /\ beat[i].left > 0 /\ j \notin beat[i].got
  /\ Up(j) /\ term[j] <= term[i]
  /\ term' = [term EXCEPT ![j] = term[i]]
  /\ vote' = [vote EXCEPT ![j] = IF term[j] = term[i] THEN @ ELSE NoOne]
  /\ role' = [role EXCEPT ![j] = "follower"]
  /\ quiet' = [quiet EXCEPT ![j] = Promise]
  /\ beat' = [beat EXCEPT ![j] = NoBeat, ![i].got = @ \cup {j}]
  /\ UNCHANGED <<log, commit, words, shown>>

(* The leader holds no lease for the rest of its term, because TimeoutNow may arrive late. *)
HandOver(i) ==
  /\ Transfers /\ role[i] = "leader" /\ term[i] \notin handed
  /\ handed' = handed \cup {term[i]}
  /\ beat' = [beat EXCEPT ![i] = NoBeat]
  /\ UNCHANGED <<disk, role, commit, quiet, asked, ballots, said, acked, shown>>

(* A notice of a closed port ends a replica's promise. It may come at any time, so it may be *)
(* true, late or false.                                                                      *)
Notice(i) ==
  /\ Notices /\ quiet[i] > 0
  /\ quiet' = [quiet EXCEPT ![i] = 0]
  /\ UNCHANGED <<disk, role, commit, beat, words, shown>>

Tick ==
  /\ quiet' = [i \in Replicas |-> Max(quiet[i], 1) - 1]
  /\ beat' = [i \in Replicas |-> IF beat[i].left <= 1 THEN NoBeat ELSE [beat[i] EXCEPT !.left = @ - 1]]
  /\ UNCHANGED <<disk, role, commit, words, shown>>

-----------------------------------------------------------------------------
(* One player represents all. It resends unconfirmed operations to any replica at any time. *)

(* The operations that the leader knows to be decided or pending: the committed entries and its *)
(* own.                                                                                         *)
Known(i) == {k \in 1..Len(log[i]) : k <= commit[i] \/ log[i][k].term = term[i]}
SeqKnown(i) == LET ops == {k \in Known(i) : log[i][k].kind = "op"}
               IN  IF ops = {} THEN 0 ELSE log[i][Last(ops)].seq
MayPropose(i) == Open(i)

Propose(i) ==
  /\ role[i] = "leader" /\ MayPropose(i) /\ SeqKnown(i) < SeqMax
  /\ Write(i, Entry(term[i], "op", SeqKnown(i) + 1, {}))
  /\ shown' = ShownAtProposal(log'[i])
  /\ UNCHANGED <<term, vote, memory, asked, ballots, handed>>

-----------------------------------------------------------------------------
(* Faults. A replica that is down takes no steps until it restarts. *)

(* A leader may lose its own entries if it has not counted them as stored. *)
LogsAfterRestart(i) ==
  LET old == {k \in 1..Len(log[i]) : log[i][k].term < term[i]}
      kept == IF role[i] = "leader" THEN Max(acked[term[i]][i], Last(old)) ELSE Len(log[i])
  IN  {SubSeq(log[i], 1, k) : k \in kept..Len(log[i])}
CommitsAfterRestart(i, l) == {KnownCommitted(l), Min(commit[i], Len(l))}

Restart(i, l, c) ==
  /\ Up(i)
  /\ log' = [log EXCEPT ![i] = l]
  /\ vote' = [vote EXCEPT ![i] = VoteAfterRestart(i)]
  /\ commit' = [commit EXCEPT ![i] = c]
  /\ role' = [role EXCEPT ![i] = "follower"]
  /\ quiet' = [quiet EXCEPT ![i] = QuietAfterRestart]
  /\ beat' = [beat EXCEPT ![i] = NoBeat]
  /\ UNCHANGED <<term, words, shown>>

Lose(i) ==
  /\ Up(i) /\ Cardinality(Lost) < LostMax
  /\ role' = [role EXCEPT ![i] = "lost"]
  /\ beat' = [beat EXCEPT ![i] = NoBeat]
  /\ UNCHANGED <<disk, commit, quiet, words, shown>>

(* The server of a lost replica returns as a new replica, which replaces the lost one as a voter. *)
Replace(i, gone, new) ==
  LET members == Members(i) IN
  /\ Open(i) /\ members.outgoing = {}
  /\ gone \in members.voters \cap Replaceable /\ new \notin members.voters \cup Lost
  /\ \A k \in commit[i] + 1..Len(log[i]) : log[i][k].kind \notin {"joint", "leave"}
  /\ Write(i, Entry(term[i], "joint", 0, (members.voters \ {gone}) \cup {new}))
  /\ UNCHANGED <<term, vote, memory, asked, ballots, handed, shown>>

Leave(i) ==
  /\ Open(i) /\ Members(i).outgoing # {}
  /\ \A k \in commit[i] + 1..Len(log[i]) : log[i][k].kind # "leave"
  /\ Write(i, Entry(term[i], "leave", 0, {}))
  /\ UNCHANGED <<term, vote, memory, asked, ballots, handed, shown>>

-----------------------------------------------------------------------------
Next ==
  \/ Tick
  \/ \E i \in Replicas :
       \/ Campaign(i, FALSE) \/ Campaign(i, TRUE) \/ Lead(i) \/ Store(i) \/ Heartbeat(i) \/ HandOver(i)
       \/ Propose(i) \/ Leave(i) \/ Lose(i) \/ Notice(i)
       \/ \E request \in asked : Grant(i, request)
       \/ \E t \in Terms : Learn(i, t)
       \/ \E t \in Terms : \E k \in 1..Len(said[t].log) : \E c \in CommitsSaid(t, k) : Receive(i, t, k, c)
       \/ \E k \in 1..Len(log[i]) : Commit(i, k)
       \/ \E l \in LogsAfterRestart(i) : \E c \in CommitsAfterRestart(i, l) : Restart(i, l, c)
       \/ \E j \in Replicas : Answer(i, j) \/ (\E c \in 1..commit[j] : Overhear(i, j, c)) \/ (\E gone \in Replaceable : Replace(i, gone, j))
Spec == Init /\ [][Next]_vars

(* The initial voters have no rank here, so they are symmetric. *)
Symmetry == Permutations(Founders)
Yes == TRUE

(* The state without the messages that no replica can receive or use any more. *)
Heard(t) == \E i \in Replicas \ Lost : term[i] <= t
Runs(t, as) == \E i \in Replicas : role[i] = as /\ term[i] = t
View == <<disk, memory, handed, shown,
  {request \in asked : Heard(request.term)},
  {b \in ballots : Runs(b.term, "candidate")},
  [t \in Terms |-> IF Heard(t) THEN said[t] ELSE 0],
  [t \in Terms |-> IF Runs(t, "leader") THEN acked[t] ELSE 0]>>

-----------------------------------------------------------------------------
(* Properties. *)

Committed(i) == SubSeq(log[i], 1, commit[i])

OneLeaderPerTerm ==
  \A i, j \in Replicas : role[i] = "leader" /\ role[j] = "leader" /\ term[i] = term[j] => i = j

(* All committed and all published entries form a single history. *)
OneHistory ==
  /\ \A i, j \in Replicas : Agree(Committed(i), Committed(j))
  /\ \A i \in Replicas : Agree(Committed(i), shown)

(* Any replica that a quorum of the remaining replicas could elect has all published entries. *)
NewerOrSame(a, b) == LastTerm(a) > LastTerm(b) \/ (LastTerm(a) = LastTerm(b) /\ Len(a) >= Len(b))
NeverLostNorEarly ==
  \A i \in Replicas \ Lost :
    IsQuorum({j \in Replicas \ Lost : NewerOrSame(log[i], log[j])}, Members(i)) => IsPrefix(shown, log[i])

OneServes == \A i, j \in Replicas : Serving(i) /\ Serving(j) => i = j

(* A serving leader knows all published entries. *)
NoStaleRead == \A i \in Replicas : Serving(i) => commit[i] >= Len(shown)

(* A read that waits for a quorum's responses to a later heartbeat sees all entries that were *)
(* published before it. Unlike the last two properties, this one holds with false notices.    *)
NoStaleQuorumRead == \A i \in Replicas : Serving(i) => commit[i] >= ReadFrom(i)

(* Each operation is in the log at most once, and after its predecessor. *)
Ops(l) == SelectSeq(l, LAMBDA entry : entry.kind = "op")
ExactlyOnce ==
  \A i \in Replicas : LET ops == Ops(Committed(i)) IN \A k \in 1..Len(ops) : ops[k].seq = k
=============================================================================
