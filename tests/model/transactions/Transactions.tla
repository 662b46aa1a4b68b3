---------------------------- MODULE Transactions ----------------------------
(* Parallel commit between rooms. A step of a room is a committed record of its log; Failover   *)
(* shows that there is one such log. A record that a leader has only appended is part of that   *)
(* leader's duty, and is lost with it. Every message that was ever sent can arrive at any time, *)
(* repeatedly or never. Only the messages that a room still repeats are certain to arrive.      *)
EXTENDS Naturals, FiniteSets

CONSTANTS
  Plan,         \* of each transaction, oldest first: its home, and the nodes it locks in each room
  ElectionsMax, \* the number of times that a home may change its leader
  Unreliable,   \* the rooms that may lose and regain their quorum
  Closable,     \* the rooms that may be closed
  Parallel      \* FALSE for two-phase commit

VARIABLES
  term,         \* of each room
  down,         \* the rooms without a quorum
  mode,         \* of each room: "open", "sealed", "drained", "closed", or "lost" if closed by force
  entry,        \* what each room's log holds of each transaction: "none", "open" (the intent),
                \* "committed" (in the home), "finished" (in a participant), or "expired"
                \* (nothing, and the timestamps of the log are past the deadline)
  born,         \* the term in each transaction's id, or 0 before it starts
  duty,         \* of the home's current leader: "none", "staging" (the intent is only appended),
                \* "asking", or the outcome in a Resolve that is only appended
  deposed,      \* the transactions for which a deposed leader still collects votes
  sent,         \* the messages of each transaction, as <<kind, sending room>>
  told,         \* history: the outcomes that each transaction's player was told
  ran,          \* history: how often each room has run its part of each transaction
  before        \* history: <<u, t>> if u must precede t in a serial order

rooms == <<term, down, mode>>
leaders == <<born, duty, deposed>>
effects == <<ran, before>>
vars == <<rooms, entry, leaders, sent, told, effects>>

Transactions == DOMAIN Plan
Home(t) == Plan[t].home
RoomsOf(t) == DOMAIN Plan[t].locks
Participants(t) == RoomsOf(t) \ {Home(t)}
Rooms == LET plan == Plan IN UNION {DOMAIN plan[t].locks : t \in DOMAIN plan} \* reads a trace once
In(r) == {t \in Transactions : r \in RoomsOf(t)}

Locking(home, all) == [home |-> home, locks |-> [r \in all |-> {"node"}]]
OneOfTwo == <<Locking(1, {1, 2})>>
OneOfThree == <<Locking(1, {1, 2, 3})>>
Crossing == <<Locking(1, {1, 2}), Locking(2, {1, 2})>>
Racing == <<Locking(1, {1, 3, 4}), Locking(2, {2, 3, 4})>>
Ring == <<Locking(1, {1, 2}), Locking(2, {2, 3}), Locking(3, {3, 1})>>

Init ==
  /\ term = [r \in Rooms |-> 1] /\ down = {} /\ mode = [r \in Rooms |-> "open"]
  /\ entry = [t \in Transactions |-> [r \in RoomsOf(t) |-> "none"]]
  /\ born = [t \in Transactions |-> 0] /\ duty = [t \in Transactions |-> "none"] /\ deposed = {}
  /\ sent = [t \in Transactions |-> {}] /\ told = [t \in Transactions |-> {}]
  /\ ran = [t \in Transactions |-> [r \in RoomsOf(t) |-> 0]] /\ before = {}

Gone(r) == mode[r] \in {"closed", "lost"}
Live(r) == r \notin down /\ ~Gone(r)
Admits(r) == mode[r] = "open"
Rivals(t, r) == {u \in In(r) \ {t} : Plan[t].locks[r] \cap Plan[u].locks[r] # {}}
Holders(t, r) == {u \in Rivals(t, r) : entry[u][r] = "open"}
Unlocked(t, r) == Holders(t, r) = {}

Log(t, r, value) == entry' = [entry EXCEPT ![t][r] = value]
Send(t, kind, r) == sent' = [sent EXCEPT ![t] = @ \cup {<<kind, r>>}]
Sent(t, kind, r) == <<kind, r>> \in sent[t]
Tell(t, outcome) == told' = [told EXCEPT ![t] = @ \cup {outcome}]
Assume(t, value) == duty' = [duty EXCEPT ![t] = value] /\ UNCHANGED <<born, deposed>>

(* A part reads its nodes when the room votes, and writes them when it runs. *)
Earlier(t, r) == {u \in Rivals(t, r) : ran[u][r] > 0}
After(earlier, t) == before \cup {<<u, t>> : u \in earlier}
Read(t, r) == before' = After(Earlier(t, r), t) /\ UNCHANGED ran
Finish(t, r, outcome) ==
  IF outcome = "aborted" THEN UNCHANGED effects
  ELSE ran' = [ran EXCEPT ![t][r] = @ + 1] /\ before' = After(Earlier(t, r) \cup Holders(t, r), t)

-----------------------------------------------------------------------------
(* The home. *)

(* A leader, possibly a deposed one, appends the intent and sends Prepare to the participants. *)
Begin(t, k) ==
  /\ born[t] = 0 /\ ~Gone(Home(t))
  /\ born' = [born EXCEPT ![t] = k]
  /\ duty' = [duty EXCEPT ![t] = IF k = term[Home(t)] THEN "staging" ELSE "none"]
  /\ UNCHANGED <<rooms, entry, deposed, sent, told, effects>>

Stage(t) ==
  /\ duty[t] = "staging" /\ Live(Home(t)) /\ Admits(Home(t)) /\ Unlocked(t, Home(t))
  /\ Log(t, Home(t), "open") /\ Read(t, Home(t)) /\ Assume(t, "asking")
  /\ UNCHANGED <<rooms, sent, told>>

Reject(t) ==
  /\ duty[t] = "staging" /\ Live(Home(t))
  /\ Assume(t, "none") /\ Tell(t, "aborted")
  /\ UNCHANGED <<rooms, entry, sent, effects>>

AllYes(t) == \A p \in Participants(t) : Sent(t, "yes", p)
MayCommit(t) == duty[t] = "asking" /\ AllYes(t)
Commit(t) ==
  /\ MayCommit(t)
  /\ Assume(t, "committed") /\ IF Parallel THEN Tell(t, "committed") ELSE UNCHANGED told
  /\ UNCHANGED <<rooms, entry, sent, effects>>

(* A deposed leader cannot log anything, but it can still tell the player. *)
CommitDeposed(t) ==
  /\ Parallel /\ t \in deposed /\ AllYes(t) /\ Tell(t, "committed")
  /\ UNCHANGED <<rooms, entry, leaders, sent, effects>>

TellOfAbort(t) == UNCHANGED told
GiveUp(t) == Assume(t, "aborted") /\ TellOfAbort(t) /\ UNCHANGED <<rooms, entry, sent, effects>>
Abort(t) == duty[t] = "asking" /\ (\E p \in Participants(t) : Sent(t, "no", p) \/ Gone(p)) /\ GiveUp(t)

(* Only the first coordinator knows that nobody has told the player of a commit. *)
MayTimeOut(t) == duty[t] = "asking" /\ (born[t] = term[Home(t)] \/ ~Parallel)
TimeOut(t) == MayTimeOut(t) /\ GiveUp(t)

Resolve(t) ==
  /\ duty[t] \in {"committed", "aborted"} /\ Live(Home(t))
  /\ Log(t, Home(t), IF duty[t] = "committed" THEN "committed" ELSE "none")
  /\ Finish(t, Home(t), duty[t]) /\ Send(t, duty[t], Home(t)) /\ Tell(t, duty[t]) /\ Assume(t, "none")
  /\ UNCHANGED rooms

AllResolved(t) == \A p \in Participants(t) : Sent(t, "resolved", p) \/ Gone(p)
Forget(t) ==
  /\ entry[t][Home(t)] = "committed" /\ Live(Home(t)) /\ AllResolved(t)
  /\ Log(t, Home(t), "none")
  /\ UNCHANGED <<rooms, leaders, sent, told, effects>>

(* The answer to Inquire. A deposed leader of the id's term or a later one knows an earlier     *)
(* state of the log, so its answer is the same as a delayed one. Older leaders do not answer.   *)
Unknown(t) == entry[t][Home(t)] = "none" /\ duty[t] = "none"
Presume(t) ==
  /\ born[t] > 0 /\ (Unknown(t) \/ Gone(Home(t)))
  /\ Send(t, "aborted", Home(t))
  /\ UNCHANGED <<rooms, entry, leaders, told, effects>>

-----------------------------------------------------------------------------
(* A participant. *)

Fresh(t, p) == entry[t][p] = "none"
Accept(t, p) ==
  /\ born[t] > 0 /\ Live(p) /\ Admits(p) /\ Fresh(t, p) /\ Unlocked(t, p)
  /\ Log(t, p, "open") /\ Read(t, p) /\ Send(t, "yes", p)
  /\ UNCHANGED <<rooms, leaders, told>>

(* A no has many causes: a guard, a rule, the seal, the deadline, Yield, or an earlier record. *)
AfterNo(t, p) == IF entry[t][p] = "none" THEN "finished" ELSE entry[t][p]
Prevent(t, p) ==
  /\ born[t] > 0 /\ Live(p) /\ entry[t][p] # "open"
  /\ Log(t, p, AfterNo(t, p)) /\ Send(t, "no", p)
  /\ UNCHANGED <<rooms, leaders, told, effects>>

(* The deadline does not affect an open intent, so it can pass after the intent is resolved. *)
Expire(t, p) ==
  /\ born[t] > 0 /\ Live(p) /\ entry[t][p] \in {"none", "finished"}
  /\ Log(t, p, "expired")
  /\ UNCHANGED <<rooms, leaders, sent, told, effects>>

AfterResolve == "finished"
Settle(t, p, outcome) ==
  /\ Sent(t, outcome, Home(t)) /\ Live(p) /\ entry[t][p] = "open"
  /\ Log(t, p, AfterResolve) /\ Finish(t, p, outcome)
  /\ IF outcome = "committed" THEN Send(t, "resolved", p) ELSE UNCHANGED sent
  /\ UNCHANGED <<rooms, leaders, told>>

MayConfirm(t, p) == entry[t][p] # "open"
Confirm(t, p) ==
  /\ Sent(t, "committed", Home(t)) /\ Live(p) /\ MayConfirm(t, p)
  /\ Send(t, "resolved", p)
  /\ UNCHANGED <<rooms, entry, leaders, told, effects>>

-----------------------------------------------------------------------------
(* Leaders, quorums and closing. A participant's leader has no state that matters: it only *)
(* holds Prepare messages that wait for a lock, and these are repeated.                    *)

Depose(r, successor(_)) ==
  /\ deposed' = deposed \cup {t \in Transactions : Home(t) = r /\ duty[t] = "asking"}
  /\ duty' = [t \in Transactions |-> IF Home(t) = r THEN successor(t) ELSE duty[t]]
  /\ UNCHANGED <<entry, born, sent, told, effects>>

Inherited(t) == IF entry[t][Home(t)] = "open" THEN "asking" ELSE "none"
Elect(r, k) == Live(r) /\ term' = [term EXCEPT ![r] = k] /\ Depose(r, Inherited) /\ UNCHANGED <<down, mode>>

Fail(r) == Live(r) /\ down' = down \cup {r} /\ UNCHANGED <<term, mode, entry, leaders, sent, told, effects>>
Heal(r) == r \in down /\ down' = down \ {r} /\ UNCHANGED <<term, mode, entry, leaders, sent, told, effects>>

Enter(r, from, to) == mode[r] = from /\ Live(r) /\ mode' = [mode EXCEPT ![r] = to] /\ UNCHANGED <<term, down>>
Idle(r) == \A t \in In(r) : entry[t][r] \notin {"open", "committed"}
Seal(r) == Enter(r, "open", "sealed") /\ UNCHANGED <<entry, leaders, sent, told, effects>>
(* The leader asks the directory to close the room, which happens in a later step. *)
Drain(r) == Idle(r) /\ Enter(r, "sealed", "drained") /\ UNCHANGED <<entry, leaders, sent, told, effects>>
Close(r) == Enter(r, "drained", "closed") /\ Depose(r, LAMBDA t : "none")
Force(r) ==
  /\ r \in down /\ down' = down \ {r} /\ mode' = [mode EXCEPT ![r] = "lost"]
  /\ Depose(r, LAMBDA t : "none") /\ UNCHANGED term

Next ==
  \/ \E t \in Transactions :
       \/ \E k \in 1..term[Home(t)] : Begin(t, k)
       \/ Stage(t) \/ Reject(t) \/ Commit(t) \/ CommitDeposed(t) \/ Abort(t) \/ TimeOut(t)
       \/ Resolve(t) \/ Forget(t) \/ Presume(t)
       \/ \E p \in Participants(t) :
            \/ Accept(t, p) \/ Prevent(t, p) \/ Expire(t, p) \/ Confirm(t, p)
            \/ Settle(t, p, "committed") \/ Settle(t, p, "aborted")
  \/ \E r \in {Home(t) : t \in Transactions} : term[r] <= ElectionsMax /\ Elect(r, term[r] + 1)
  \/ \E r \in Unreliable : Fail(r) \/ Heal(r)
  \/ \E r \in Closable : Seal(r) \/ Drain(r) \/ Close(r) \/ Force(r)

-----------------------------------------------------------------------------
(* The steps that are certain to happen, because their messages are repeated. *)

Asks(t) == duty[t] = "asking" /\ Live(Home(t))
Waits(t, p) == Asks(t) /\ p \in Participants(t) /\ Live(p) /\ entry[t][p] = "none" /\ ~Unlocked(t, p)
Yields(t) == \E r \in RoomsOf(t) : \E u \in Rivals(t, r) : u < t /\ Waits(u, r) /\ entry[t][r] = "open"
Inquires(t, p) == Live(p) /\ entry[t][p] = "open" /\ Home(t) \notin down
Announces(t) == entry[t][Home(t)] = "committed" /\ Live(Home(t))
Answers(t, p, vote) == Live(p) /\ Sent(t, vote, p) /\ (vote = "yes" <=> entry[t][p] = "open")

Work(t) ==
  \/ Stage(t) \/ Reject(t) \/ Resolve(t)
  \/ Asks(t) /\ (\A p \in Participants(t) : Answers(t, p, "yes")) /\ Commit(t)
  \/ Asks(t) /\ (\E p \in Participants(t) : Answers(t, p, "no") \/ Gone(p)) /\ Abort(t)
  \/ (\A p \in Participants(t) : p \notin down) /\ Forget(t)
  \/ \E p \in Participants(t) :
       \/ Asks(t) /\ (Waits(t, p) => Yields(t)) /\ (Accept(t, p) \/ Prevent(t, p))
       \/ Announces(t) /\ (Settle(t, p, "committed") \/ Confirm(t, p))
       \/ Inquires(t, p) /\ (Unknown(t) \/ Gone(Home(t))) /\ (Presume(t) \/ Settle(t, p, "aborted"))
Deadline(t) == TimeOut(t) \/ \E p \in Participants(t) : Expire(t, p)

Spec ==
  /\ Init /\ [][Next]_vars
  /\ \A t \in Transactions : WF_vars(Work(t) \/ Deadline(t))
  /\ \A r \in Closable : WF_vars(Drain(r) \/ Close(r))

-----------------------------------------------------------------------------
(* A room that is closed by force takes its part of the decision with it. *)
Intact(t) == \A r \in RoomsOf(t) : mode[r] # "lost"
Ran(t) == \E r \in RoomsOf(t) : ran[t][r] > 0
CanRunEverywhere(t) == \A r \in RoomsOf(t) : ran[t][r] > 0 \/ (entry[t][r] = "open" /\ ~Gone(r))

AtomicFor(t) == (\A r \in RoomsOf(t) : ran[t][r] <= 1) /\ (Ran(t) /\ Intact(t) => CanRunEverywhere(t))
Atomic == \A t \in Transactions : AtomicFor(t)

OneDecisionFor(t) ==
  /\ "aborted" \in told[t] => ~Ran(t)
  /\ "committed" \in told[t] /\ Intact(t) => "aborted" \notin told[t] /\ CanRunEverywhere(t)
OneDecision == \A t \in Transactions : OneDecisionFor(t)

Serializable ==
  \E place \in [Transactions -> Transactions] :
    \A pair \in before : Ran(pair[1]) /\ Ran(pair[2]) => place[pair[1]] < place[pair[2]]

Settled(t) == duty[t] = "none" /\ \A r \in RoomsOf(t) : Gone(r) \/ entry[t][r] \notin {"open", "committed"}

(* While all rooms have a quorum, no transaction needs its deadline to finish. *)
NoDeadlock == down = {} /\ (\E t \in Transactions : ~Settled(t)) => \E t \in Transactions : ENABLED <<Work(t)>>_vars

(* A transaction needs only the quorums of its own rooms. Its first coordinator needs only the *)
(* home's quorum to unlock the home. A sealed room closes.                                     *)
Progress ==
  /\ \A t \in Transactions : <>[](RoomsOf(t) \cap down = {}) => <>[]Settled(t)
  /\ \A t \in Transactions : <>[](Live(Home(t)) /\ born[t] = term[Home(t)]) => <>[](entry[t][Home(t)] # "open")
  /\ \A r \in Closable : <>[](down = {}) => <>[](mode[r] \notin {"sealed", "drained"})
=============================================================================
