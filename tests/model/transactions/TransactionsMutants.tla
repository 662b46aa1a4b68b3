------------------------- MODULE TransactionsMutants -------------------------
(* Variants of Transactions with one bug each, which a property must detect. *)
EXTENDS Transactions

AnyLeaderTimesOut(t) == duty[t] = "asking"
TimeOutAfterCommit(t) == duty[t] \in {"asking", "committed"} /\ born[t] = term[Home(t)]
NeverTimeOut(t) == FALSE
CommitWhileStaging(t) == duty[t] \in {"staging", "asking"} /\ AllYes(t)
TellAbortAtOnce(t) == Tell(t, "aborted")
UnloggedNo(t, p) == entry[t][p]
NoRecord == "none"
IgnoreDeadline(t, p) == entry[t][p] \in {"none", "expired"}
ConfirmWithoutLog(t, p) == TRUE
ForgetAtOnce(t) == TRUE
UnknownWhileStaging(t) == entry[t][Home(t)] = "none"
UnknownToOlderLeader(t) == born[t] > 1 \/ (entry[t][Home(t)] = "none" /\ duty[t] = "none")
NeverInquire(t, p) == FALSE
NoRecovery(t) == "none"
NoLocks(t, r) == TRUE
NeverYield(t) == FALSE
IgnoreSeal(r) == TRUE
IdleBeforeForget(r) == \A t \in In(r) : entry[t][r] # "open"
EvenIfForced(t) == TRUE
=============================================================================
