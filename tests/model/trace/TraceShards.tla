----------------------------- MODULE TraceShards -----------------------------
(* Whether Shards allows what servers did with several logs in one run of the simulator. README.md describes the lines. Shards has  *)
(* one shard and a trace has many, so which are open is kept here; writing and merging are the model's own.                         *)
EXTENDS Shards, TraceData

VARIABLES
  line,          \* the next line to explain
  open           \* the logs that each server knows as open

Now == Trace[line]
Lines == UNION {{all[n] : n \in DOMAIN all} : all \in {Trace}}  \* so that TLC reads the trace once
Named == [servers |-> {it.process : it \in Lines},
          logs |-> {it.log : it \in Lines} \cup {it.shard : it \in Lines},
          stamps |-> Cardinality({it.stamp : it \in Lines})]
TraceServers == Named.servers
TraceLogs == Named.logs
TraceStampMax == Named.stamps
NoSymmetry == {}  \* TLC would list the permutations of all processes, used or not
TraceOpenLogs(s) == open[s]
TraceMayWrite(s, l) == l \in open[s] /\ \A k \in place[s][l] + 1..Len(log[l]) : log[l][k].kind # "close"

TraceInit == Init /\ line = 1 /\ open = [s \in Servers |-> {Session}]

(* Whoever wrote the entry may be gone by now. The shard that it opens stands in place of a proposal.                               *)
Committed ==
  /\ \E writers \in {{s \in Servers : MayWrite(s, Now.log)}} \ {{}} :
       \E s \in {CHOOSE any \in writers : TRUE} : Write(s, Now.log, Now.kind, Now.shard)
  /\ log'[Now.log][Len(log'[Now.log])].stamp = Now.stamp
  /\ UNCHANGED run

(* As CloseUpTo, for several entries of another log at once.                                                                        *)
ClosedUpTo ==
  /\ \E l \in Logs \ {Now.log} : \E k \in DOMAIN log[l] : log[l][k].stamp = Now.stamp
  /\ closed' = [closed EXCEPT ![Now.log] = Now.stamp]
  /\ UNCHANGED <<log, place, order, isOpen, run>>

HasMerged == \A l \in Logs : place[Now.process][l] = Now.merged[l + 1]

MergeNext(s) ==
  /\ Now.action = "merge" /\ ~HasMerged /\ Merge(s)
  /\ LET l == CHOOSE m \in Logs : place'[s][m] # place[s][m]
         entry == NextOf(s, l)
     IN  open' = [open EXCEPT ![s] = CASE entry.kind = "open" -> @ \cup {entry.proposal}
                                       [] entry.kind = "close" -> @ \ {l}
                                       [] OTHER -> @]
  /\ UNCHANGED line

Explain ==
  /\ CASE Now.action = "commit" -> Committed
       [] Now.action = "close" -> ClosedUpTo
       [] Now.action = "merge" -> HasMerged /\ UNCHANGED vars
  /\ line' = line + 1 /\ UNCHANGED open
  /\ PrintT(<<"explained", line>>)

TraceNext == line <= Len(Trace) /\ (MergeNext(Now.process) \/ Explain)
TraceView == <<line, place>>

(* Orders only grow, so the last state shows all.                                                                                   *)
OrderAtEnd == line > Len(Trace) => OneOrder /\ SeenFirst
=============================================================================
