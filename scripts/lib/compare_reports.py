"""Usage: compare_reports.py SECONDS REPORT...

Exits with 1 unless the demo's bots, which were started with --bot SECONDS, agree on the world. Bots
that have played must also have heard another voice, and the host's mod must have refused their
cheats.
"""
import json
import sys
from pathlib import Path

has_played = float(sys.argv[1]) > 0
reports = {name: json.loads(Path(name).read_text()) for name in sys.argv[2:]}
faults = []
for key in ("digest", "winner", "tennis_score", "strokes", "score"):
    values = {name: report[key] for name, report in reports.items()}
    if len({str(value) for value in values.values()}) > 1:
        faults.append(f"the players disagree on {key}: {values}")
for name, report in reports.items() if has_played else ():
    actions = report["actions"]
    if not actions.get("voice_frames"):
        faults.append(f"{name} has heard no voice")
    if actions.get("cheats_refused", 0) != actions["cheats"]:
        faults.append(f"a cheat of {name} was not refused")
sys.exit("\n".join(faults) or None)
