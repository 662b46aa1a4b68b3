-------------------------- MODULE TraceTransactions --------------------------
(* Checks that a trace of committed records and of answers to players is a behavior of          *)
(* Transactions. The trace has no messages and no appended records, so each line may be         *)
(* preceded by hidden steps. The line determines these, which keeps the search linear.          *)
EXTENDS TraceData, Transactions, Sequences, TLC

VARIABLES
  line,         \* the first line that is not explained
  ahead         \* the later lines that are explained already

Lines == LET trace == Trace IN {trace[i] : i \in DOMAIN trace}
Votes == TLCEval({l \in Lines : l.action = "prepare" /\ l.result = "yes"})

PlanOf(lines) ==
  LET any == CHOOSE l \in lines : TRUE
      all == {any.home} \cup UNION {{l.room} \cup l.rooms : l \in lines}
  IN  [home |-> any.home, term |-> any.tx_term,
       voters |-> TLCEval({l.room : l \in {l \in lines : l.action = "prepare" /\ l.result = "yes"}}),
       locks |-> TLCEval([r \in all |-> TLCEval(UNION {l.locks : l \in {l \in lines : l.room = r}})])]
PlanOfAll(records) == TLCEval([t \in {l.tx : l \in records} |-> PlanOf(TLCEval({l \in records : l.tx = t}))])
Observed == LET records == TLCEval({l \in Lines : l.tx # ""}) IN PlanOfAll(records)
(* TLC caches the value of a definition, but not of one that replaces a constant. *)
TracePlan == Observed
(* Serializable follows from the locks, which each step checks. *)
NoHistory(earlier, t) == {}

(* The attempts at a line's proposal that the home has accepted. There must be at most one. *)
Attempts(l) == {v.tx : v \in {v \in Votes : v.proposal = l.proposal /\ v.room = l.room}}

-----------------------------------------------------------------------------
(* The coordinator can learn that a quorum holds an intent before any replica applies it. A    *)
(* line that depends on such a vote is preceded by the next lines of the participant's log.    *)

Awaited(l) ==
  LET ts == IF l.result # "committed" THEN {} ELSE IF l.action = "told" THEN Attempts(l) ELSE {l.tx}
  IN  UNION {{p \in Participants(t) \cap Plan[t].voters : ~Sent(t, "yes", p)} : t \in ts}

(* Rooms on one server can take several steps at the same time, which appear in any order. *)
Phase(l) == CASE l.action = "forget" -> 3 [] l.action # "resolve" -> 0 [] l.room = l.home -> 1 [] OTHER -> 2

RECURSIVE Causes(_, _), Following(_, _), Due(_, _)
Causes(l, i) ==
  IF i > Len(Trace) \/ Trace[i].t # l.t THEN {}
  ELSE IF i \notin ahead /\ Trace[i].tx = l.tx /\ Trace[i].room # l.room /\ Phase(Trace[i]) < Phase(l)
       THEN {Trace[i].room} \cup Causes(l, i + 1)
       ELSE Causes(l, i + 1)
Following(r, i) ==
  IF i > Len(Trace) \/ (Trace[i].room = r /\ Trace[i].action # "told" /\ i \notin ahead) THEN i
  ELSE Following(r, i + 1)
Due(i, visited) ==
  LET others == (Awaited(Trace[i]) \cup Causes(Trace[i], i + 1)) \ visited
      r == CHOOSE r \in others : TRUE
  IN  IF others = {} \/ Following(r, line) > Len(Trace) THEN i ELSE Due(Following(r, line), visited \cup {r})

-----------------------------------------------------------------------------
Hidden(step) == step /\ UNCHANGED <<line, ahead>>
Shown(i, step) ==
  LET done == ahead \cup {i}
      next == CHOOSE k \in line..line + Cardinality(done) : k \notin done /\ line..k - 1 \subseteq done
  IN  /\ step /\ line' = next /\ ahead' = {k \in done : k > next}
      /\ IF next = line THEN TRUE ELSE PrintT(<<"explained", next - 1>>)

(* A vote that a participant derives from the timestamps of its log has no record. *)
Silent(t) == Participants(t) \ Plan[t].voters
Refused(t) == \E p \in Participants(t) : Sent(t, "no", p) \/ Gone(p)

ExplainHome(i, l, t) ==
  CASE l.action = "prepare" /\ l.result = "yes" -> Attempts(l) = {t} /\ Shown(i, Stage(t))
    [] l.action = "prepare" /\ l.result = "no" -> Shown(i, Reject(t))
    [] l.action = "forget" /\ entry[t][l.room] = "committed" -> Shown(i, Forget(t))
    [] l.action = "forget" \/ l.result = "ignored" -> entry[t][l.room] # "open" /\ Shown(i, UNCHANGED vars)
    [] l.action = "resolve" /\ duty[t] = l.result -> Shown(i, Resolve(t))
    [] l.action = "resolve" /\ l.result = "committed" -> Hidden(Commit(t))
    [] l.action = "resolve" /\ l.result = "aborted" ->
         IF Refused(t) THEN Hidden(Abort(t))
         ELSE IF MayTimeOut(t) THEN Hidden(TimeOut(t))
         ELSE l.late /\ Silent(t) # {} /\ Hidden(Prevent(t, CHOOSE p \in Silent(t) : TRUE))
    [] OTHER -> FALSE

ExplainParticipant(i, l, t, p) ==
  CASE l.action = "resolve" /\ l.result = "ignored" -> entry[t][p] # "open" /\ Shown(i, UNCHANGED vars)
    [] l.result = "ignored" -> entry[t][p] = "open" /\ Shown(i, UNCHANGED vars)
    [] l.action = "prepare" /\ l.result = "yes" -> ~l.late /\ Shown(i, Accept(t, p))
    [] l.result = "no" -> Shown(i, Prevent(t, p))
    [] l.action = "resolve" /\ Sent(t, l.result, Home(t)) -> Shown(i, Settle(t, p, l.result))
    [] l.action = "resolve" /\ l.result = "aborted" ->
         IF Home(t) \notin Plan[t].voters /\ duty[t] = "staging" THEN Hidden(Reject(t)) ELSE Hidden(Presume(t))
    [] OTHER -> FALSE

ExplainRecord(i, l, t) ==
  IF term[Home(t)] < Plan[t].term /\ ~Gone(Home(t)) THEN Hidden(Elect(Home(t), Plan[t].term))
  ELSE IF born[t] = 0 THEN Hidden(Begin(t, Plan[t].term))
  ELSE IF l.room # Home(t) THEN ExplainParticipant(i, l, t, l.room)
  ELSE IF term[l.room] < l.term THEN Hidden(Elect(l.room, l.term))
  ELSE ExplainHome(i, l, t)

ExplainAnswer(i, l) ==
  IF Attempts(l) = {} THEN l.result = "aborted" /\ Shown(i, UNCHANGED vars)
  ELSE \E t \in Attempts(l) :
         IF l.result \in told[t] THEN Shown(i, UNCHANGED vars)
         ELSE l.result = "committed" /\ Shown(i, IF t \in deposed THEN CommitDeposed(t) ELSE Commit(t))

ExplainClose(i, l, r) ==
  CASE r \notin Rooms -> Shown(i, UNCHANGED vars)
    [] l.result = "forced" -> Hidden(Fail(r)) \/ Shown(i, Force(r))
    [] OTHER -> Hidden(Seal(r) \/ Drain(r)) \/ Shown(i, Close(r))

TraceInit == Init /\ line = 1 /\ ahead = {}
TraceNext ==
  /\ line <= Len(Trace)
  /\ \E i \in {Due(line, {})} : \E l \in {Trace[i]} :
       CASE l.action = "told" -> ExplainAnswer(i, l)
         [] l.action = "close" -> ExplainClose(i, l, l.room)
         [] OTHER -> ExplainRecord(i, l, l.tx)

(* Atomic and OneDecision, restricted to the transaction of the last line. *)
OfLastLine == line > 1 /\ Trace[line - 1].tx # "" => AtomicFor(Trace[line - 1].tx) /\ OneDecisionFor(Trace[line - 1].tx)
=============================================================================
