--------------------------- MODULE TraceFailover ---------------------------
(* Checks that the trace in TraceData is a behavior of Failover: steps of a replica must lead *)
(* from each of its lines to its next line. A trace contains neither messages nor ticks, so   *)
(* leases are checked only by the set of serving replicas.                                    *)
EXTENDS Failover, TraceData

VARIABLES
  line,         \* the next line of the trace to match
  seats,        \* the membership that each replica uses
  seatings,     \* all memberships so far, in order
  begun         \* whether the process has started, if the line is a start

traceVars == <<vars, line, seats, seatings, begun>>

-----------------------------------------------------------------------------
(* Replacements for the constants and some operators of Failover. *)

TraceReplicas == {Trace[n].replica : n \in 1..Len(Trace)}
TraceTermMax == LET terms == {Trace[n].term : n \in 1..Len(Trace)} IN CHOOSE t \in terms : \A u \in terms : u <= t
TraceFounders == Trace[1].voters
TraceMembers(i) == seats[i]
(* A trace has no entry contents. By Raft's Log Matching property, entries with the same index *)
(* and term are equal.                                                                         *)
TraceEntry(t, kind, seq, voters) == [term |-> t]

Now == Trace[line]
Its == Now.replica
Seats(l) == [voters |-> l.voters, outgoing |-> l.outgoing]
Founded == <<TraceEntry(1, "first", 0, {})>>

TraceInit ==
  /\ line = 1 /\ begun = FALSE
  /\ term = [i \in Replicas |-> IF i \in Founders THEN 1 ELSE 0]
  /\ vote = [i \in Replicas |-> NoOne]
  /\ log = [i \in Replicas |-> IF i \in Founders THEN Founded ELSE <<>>]
  /\ role = [i \in Replicas |-> "follower"]
  /\ commit = [i \in Replicas |-> Len(log[i])]
  /\ quiet = [i \in Replicas |-> 0]
  /\ beat = [i \in Replicas |-> NoBeat]
  /\ asked = {} /\ ballots = {} /\ handed = {}
  /\ said = [t \in Terms |-> IF t = 1 THEN [log |-> Founded, commit |-> 1] ELSE [log |-> <<>>, commit |-> 0]]
  /\ acked = [t \in Terms |-> [i \in Replicas |-> 0]]
  /\ shown = Founded
  /\ seats = [i \in Replicas |-> [voters |-> IF i \in Founders THEN Founders ELSE {}, outgoing |-> {}]]
  /\ seatings = <<[voters |-> Founders, outgoing |-> {}]>>

-----------------------------------------------------------------------------
(* The steps of the line's replica that lead towards the line. *)

Steps == Now.action = "step" \/ (Now.action = "start" /\ begun)

(* An initial voter's disk is empty at its first start, and the initial state is written at once. *)
Begin ==
  /\ Now.action = "start" /\ ~begun
  /\ begun' = TRUE
  /\ \E l \in LogsAfterRestart(Its) :
       /\ Len(l) = Max(Now.log_len, IF Its \in Founders THEN 1 ELSE 0)
       /\ Restart(Its, l, Now.commit)
  /\ seats' = [seats EXCEPT ![Its] = IF Seats(Now) \in {seatings[n] : n \in 1..Len(seatings)} THEN Seats(Now) ELSE @]
  /\ UNCHANGED <<line, seatings>>

(* With disk durability, a line includes entries as soon as they are handed to the disk. An entry *)
(* that was not counted yet may be lost in a restart, but a quorum must still have all published  *)
(* entries.                                                                                       *)
BeginLate ==
  LET l == SubSeq(log[Its], 1, Now.log_len) IN
  /\ LateStore /\ Now.action = "start" /\ ~begun
  /\ 0 < Now.log_len /\ Now.log_len < Len(log[Its])
  /\ begun' = TRUE
  /\ log' = [log EXCEPT ![Its] = l]
  /\ IsQuorum({j \in Replicas : IsPrefix(shown, log'[j])}, seatings[Len(seatings)])
  /\ acked' = [t \in Terms |-> [acked[t] EXCEPT ![Its] = Min(@, Len(l))]]
  /\ commit' = [commit EXCEPT ![Its] = Now.commit]
  /\ role' = [role EXCEPT ![Its] = "follower"]
  /\ beat' = [beat EXCEPT ![Its] = NoBeat]
  /\ seats' = [seats EXCEPT ![Its] = IF Seats(Now) \in {seatings[n] : n \in 1..Len(seatings)} THEN Seats(Now) ELSE @]
  /\ UNCHANGED <<term, vote, quiet, asked, ballots, said, handed, shown, line, seatings>>

(* A leader's message may arrive when all other replicas are in a later term. It contains nothing *)
(* that this replica lacks.                                                                       *)
HearLate == said[Now.term].log # <<>> /\ Receive(Its, Now.term, 1, 1)

EnterTerm ==
  /\ term[Its] < Now.term
  /\ \/ Now.vote = Its /\ term[Its] + 1 = Now.term /\ Campaign(Its, FALSE)
     \/ Now.vote = Its /\ term[Its] + 1 < Now.term /\ Learn(Its, Now.term - 1)
     \/ Now.vote \notin {Its, NoOne} /\ \E request \in asked :
          request.term = Now.term /\ request.from = Now.vote /\ Grant(Its, request)
     \/ Learn(Its, Now.term)
     \/ HearLate

VoteInTerm ==
  /\ term[Its] = Now.term /\ vote[Its] = NoOne /\ Now.vote \notin {Its, NoOne}
  /\ \E request \in asked : request.term = Now.term /\ request.from = Now.vote /\ Grant(Its, request)

TakeLead == term[Its] = Now.term /\ Now.role = "leader" /\ role[Its] = "candidate" /\ Lead(Its)

(* Several proposals of a leader in one step. *)
RECURSIVE Lengthened(_, _, _)
Lengthened(l, n, entry) == IF n = 0 THEN l ELSE Lengthened(Append(l, entry), n - 1, entry)
ProposeMany ==
  LET t == term[Its]
      longer == Lengthened(log[Its], Now.log_len - Len(log[Its]), TraceEntry(t, "op", 0, {}))
  IN  /\ t = Now.term /\ Now.role = "leader" /\ role[Its] = "leader" /\ Len(log[Its]) < Now.log_len
      /\ log' = [log EXCEPT ![Its] = longer]
      /\ said' = [said EXCEPT ![t].log = longer]
      /\ acked' = [acked EXCEPT ![t][Its] = Len(longer)]
      /\ UNCHANGED <<term, vote, memory, asked, ballots, handed, shown>>

StoreOwn == LateStore /\ commit[Its] < Now.commit /\ Store(Its)
CommitSome == term[Its] = Now.term /\ Now.role = "leader" /\ Commit(Its, Now.commit)

(* Either the log changes to match the line, or it matches already and the commit index advances. *)
ReceiveSome ==
  LET theirs == said[Now.term].log
      same == {k \in {Now.log_len} : k = Len(log[Its]) /\ LastTerm(log[Its]) = Now.last_term}
  IN  /\ term[Its] = Now.term /\ role[Its] # "leader"
      /\ IF same = {} THEN Now.log_len \in 1..Len(theirs) /\ Receive(Its, Now.term, Now.log_len, Min(Now.commit, Now.log_len))
         ELSE /\ commit[Its] < Now.commit /\ Now.commit <= Len(theirs)
              /\ Receive(Its, Now.term, Now.commit, Now.commit)
      /\ commit'[Its] <= Max(commit[Its], said[Now.term].commit)

OverhearSome ==
  /\ term[Its] = Now.term /\ commit[Its] < Now.commit
  /\ \E j \in Replicas : commit[j] >= Now.commit /\ Overhear(Its, j, Now.commit)

(* A leader or candidate may step down spontaneously. *)
StepDown ==
  /\ term[Its] = Now.term /\ role[Its] \in {"leader", "candidate"} /\ Now.role = "follower"
  /\ role' = [role EXCEPT ![Its] = "follower"]
  /\ UNCHANGED <<disk, commit, quiet, beat, words, shown>>

(* A joining server replays the directory, which can delete its replica and create an empty one.  *)
(* This is allowed only for a replica that has promised nothing: it has no entry and no vote.     *)
Recreate ==
  /\ Now.term = 0 /\ term[Its] > 0 /\ log[Its] = <<>> /\ vote[Its] = NoOne
  /\ term' = [term EXCEPT ![Its] = 0]
  /\ UNCHANGED <<vote, log, memory, words, shown>>

Hidden ==
  /\ Steps
  /\ \/ EnterTerm \/ VoteInTerm \/ TakeLead \/ StepDown \/ Recreate
     \/ ProposeMany \/ StoreOwn \/ CommitSome \/ ReceiveSome \/ OverhearSome
  /\ UNCHANGED <<line, seats, seatings, begun>>

-----------------------------------------------------------------------------
(* Membership changes are sequential, and use joint consensus if more than one voter changes. *)

Follows(a, b) ==
  \/ a.outgoing # {} /\ b = [voters |-> a.voters, outgoing |-> {}]
  \/ a.outgoing = {} /\ b.outgoing = a.voters
  \/ a.outgoing = {} /\ b.outgoing = {} /\ Cardinality((a.voters \ b.voters) \cup (b.voters \ a.voters)) <= 1

Reseat ==
  LET new == Seats(Now) IN
  /\ Steps /\ seats[Its] # new
  /\ seats' = [seats EXCEPT ![Its] = new]
  /\ \/ (\E n \in 1..Len(seatings) : seatings[n] = new) /\ UNCHANGED seatings
     \/ Now.role = "leader" /\ Follows(seatings[Len(seatings)], new) /\ seatings' = Append(seatings, new)
  /\ UNCHANGED <<vars, line, begun>>

-----------------------------------------------------------------------------
(* The state matches the line. *)

(* A pre-candidate has promised nothing. A candidate in the trace may be a pre-candidate. *)
RoleFits == \/ role[Its] = Now.role
            \/ Now.role = "candidate" /\ role[Its] = "follower"
            \/ Now.role = "follower" /\ role[Its] = "candidate"
Fits ==
  /\ term[Its] = Now.term /\ vote[Its] = Now.vote /\ RoleFits
  /\ LastTerm(log[Its]) = Now.last_term /\ Len(log[Its]) = Now.log_len
  /\ commit[Its] = Now.commit /\ seats[Its] = Seats(Now)
FitsStart ==
  /\ begun /\ vote[Its] = Now.vote
  /\ (Its \in Founders /\ Now.log_len = 0) \/ (Len(log[Its]) = Now.log_len /\ LastTerm(log[Its]) = Now.last_term)
  /\ term[Its] = Now.term \/ (Its \in Founders /\ Now.term <= 1)
(* A serving replica is the leader and has committed its first entry. At most one replica serves. *)
ServingFits ==
  /\ \A i \in Now.serving : Open(i)
  /\ Cardinality(Now.serving) <= 1

Explain ==
  /\ CASE Now.action = "step" -> Fits
       [] Now.action = "start" -> FitsStart
       [] OTHER -> TRUE
  /\ ServingFits
  /\ role' = IF Now.action = "lost" THEN [role EXCEPT ![Its] = "lost"] ELSE role
  /\ line' = line + 1 /\ begun' = FALSE
  /\ IF line <= TLCGet(1) THEN TRUE ELSE TLCSet(1, line) /\ PrintT(<<"explained", line>>)
  /\ IF line < Len(Trace) THEN TRUE ELSE TLCSet("exit", TRUE)
  /\ UNCHANGED <<disk, commit, quiet, beat, words, shown, seats, seatings>>

(* OneHistory, restricted to what this line can affect. *)
HistoryOfLine == line <= Len(Trace) => Agree(Committed(Its), shown)

TraceNext == line <= Len(Trace) /\ (Begin \/ BeginLate \/ Hidden \/ Reseat \/ Explain)
ASSUME TLCSet(1, 0)
=============================================================================
