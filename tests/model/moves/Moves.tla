-------------------------------- MODULE Moves --------------------------------
(* A player's transactions while their subtree moves from log to log, and the writers of these logs refuse some or die (routing).   *)
(* That all servers find one order of the logs is the part of Shards: here it is any interleaving. A transaction is one entry,      *)
(* whatever it touches, so it is atomic. The player's server may switch logs at any time, which covers every map, outdated or not.  *)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS Logs, ProposalMax, MoveMax, FailureMax

VARIABLES
  made,          \* the player's proposals are numbered from 1 to this
  route,         \* the log that the player's server sends them to
  submitted,     \* the last one that it has sent there
  copied,        \* the last one that may be in several logs
  rejected,      \* those of which it has told the player that they were refused
  requests,      \* what is on its way to the writer of each log
  refusals,      \* what is on its way back
  writer,        \* the last proposal that each writer has taken, and received
  log,           \* the entries of each log that have no place in the order yet
  applied,       \* the proposals that the world has applied, in order
  failed,        \* logs whose writer was replaced, which the player's server is about to learn
  refused,       \* all that any writer ever refused
  moves, failures

sender == <<made, route, submitted, copied, rejected>>
vars == <<sender, requests, refusals, writer, log, applied, failed, refused, moves, failures>>

NewWriter == [taken |-> 0, received |-> 0]
Max(a, b) == IF a > b THEN a ELSE b
Last(list) == IF list = <<>> THEN 0 ELSE list[Len(list)]
Applied == {applied[k] : k \in 1..Len(applied)}
Undecided == SelectSeq([k \in 1..made |-> k], LAMBDA k : k > Last(applied) /\ k \notin rejected)

Init ==
  /\ made = 0 /\ route = (CHOOSE l \in Logs : TRUE) /\ submitted = 0 /\ copied = 0 /\ rejected = {}
  /\ requests = [l \in Logs |-> <<>>] /\ refusals = [l \in Logs |-> {}]
  /\ writer = [l \in Logs |-> NewWriter] /\ log = [l \in Logs |-> <<>>]
  /\ applied = <<>> /\ failed = {} /\ refused = {} /\ moves = 0 /\ failures = 0

-----------------------------------------------------------------------------
(* The player's server.                                                                                                             *)

Propose ==
  /\ made < ProposalMax /\ made' = made + 1 /\ submitted' = made'
  /\ requests' = [requests EXCEPT ![route] = Append(@, [seq |-> made', after |-> submitted, isCopy |-> FALSE])]
  /\ UNCHANGED <<route, copied, rejected, refusals, writer, log, applied, failed, refused, moves, failures>>

Repeated == Undecided
Resubmit(l) ==
  /\ route' = l /\ submitted' = Last(Repeated)
  /\ copied' = IF l = route THEN copied ELSE Max(copied, submitted)
  /\ LET Request(k) == [seq |-> Repeated[k], after |-> IF k = 1 THEN 0 ELSE Repeated[k - 1], isCopy |-> Repeated[k] <= copied']
     IN  requests' = [requests EXCEPT ![l] = @ \o [k \in 1..Len(Repeated) |-> Request(k)]]

Move(l) ==
  /\ moves < MoveMax /\ moves' = moves + 1 /\ l # route /\ Resubmit(l)
  /\ UNCHANGED <<made, rejected, refusals, writer, log, applied, failed, refused, failures>>

(* It goes on in another log once it knows of a failure.                                                                            *)
MustRecover(l) == route = l
Recover(l) ==
  /\ l \in failed /\ failed' = failed \ {l}
  /\ IF MustRecover(l) THEN \E m \in Logs \ {l} : Resubmit(m) ELSE UNCHANGED <<route, submitted, copied, requests>>
  /\ UNCHANGED <<made, rejected, refusals, writer, log, applied, refused, moves, failures>>

IsFinal(l, seq) == l = route /\ seq > copied
HearRefusal(l) ==
  /\ \E seq \in refusals[l] :
       /\ refusals' = [refusals EXCEPT ![l] = @ \ {seq}]
       /\ rejected' = IF IsFinal(l, seq) THEN rejected \cup {seq} ELSE rejected
  /\ UNCHANGED <<made, route, submitted, copied, requests, writer, log, applied, failed, refused, moves, failures>>

-----------------------------------------------------------------------------
(* The writers, and the world.                                                                                                      *)

IsGap(l, request) == request.after > writer[l].received
MayRefuse(request) == ~request.isCopy
Receive(l) ==
  /\ requests[l] # <<>> /\ requests' = [requests EXCEPT ![l] = Tail(@)]
  /\ LET request == Head(requests[l])
         seq == request.seq
     IN  IF seq <= writer[l].taken \/ IsGap(l, request) THEN UNCHANGED <<writer, log, refusals, refused>>
         ELSE \/ /\ writer' = [writer EXCEPT ![l] = [taken |-> seq, received |-> Max(@.received, seq)]]
                 /\ log' = [log EXCEPT ![l] = Append(@, seq)] /\ UNCHANGED <<refusals, refused>>
              \/ /\ MayRefuse(request) /\ writer' = [writer EXCEPT ![l].received = Max(@, seq)]
                 /\ refusals' = [refusals EXCEPT ![l] = @ \cup {seq}] /\ refused' = refused \cup {seq} /\ UNCHANGED log
  /\ UNCHANGED <<sender, applied, failed, moves, failures>>

(* What was not committed is lost, and the requests that came meanwhile. The next writer knows nothing of the player.               *)
Fail(l) ==
  /\ failures < FailureMax /\ failures' = failures + 1 /\ failed' = failed \cup {l}
  /\ \E kept \in 0..Len(log[l]) : log' = [log EXCEPT ![l] = SubSeq(@, 1, kept)]
  /\ \E lost \in 0..Len(requests[l]) : requests' = [requests EXCEPT ![l] = SubSeq(@, lost + 1, Len(@))]
  /\ writer' = [writer EXCEPT ![l] = NewWriter]
  /\ UNCHANGED <<sender, refusals, applied, refused, moves>>

IsNew(seq) == seq > Last(applied)
Apply(l) ==
  /\ log[l] # <<>> /\ log' = [log EXCEPT ![l] = Tail(@)]
  /\ applied' = IF IsNew(Head(log[l])) THEN Append(applied, Head(log[l])) ELSE applied
  /\ UNCHANGED <<sender, requests, refusals, writer, failed, refused, moves, failures>>

Next == Propose \/ \E l \in Logs : Move(l) \/ Recover(l) \/ HearRefusal(l) \/ Receive(l) \/ Fail(l) \/ Apply(l)
Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
OnceInOrder == \A k \in 2..Len(applied) : applied[k - 1] < applied[k]
NoneSkipped == 1..Last(applied) \subseteq Applied \cup refused
DecidedOnce == Applied \cap rejected = {}

(* Whatever is undecided is still on its way. Since each step uses something up, it is decided in the end.                          *)
NeverBlocked == Undecided # <<>> => failed # {} \/ \E l \in Logs : requests[l] # <<>> \/ refusals[l] # {} \/ log[l] # <<>>
=============================================================================
