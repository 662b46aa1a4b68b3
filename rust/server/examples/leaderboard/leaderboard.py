#!/usr/bin/env python3
"""Serves a live leaderboard of one room, from the export in Redis alone.

Every synced node with a number in its `score` property is a row. The row is named after the player
who owns the node, or else after the node. Needs the Python package `redis`.
"""
import argparse
import json
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import redis

ROWS = 10


def ranking(store, room):
    with store.pipeline() as reads:
        reads.hgetall(f"{room}:players")
        for node in store.smembers(f"{room}:nodes"):
            reads.hmget(f"{room}:node:{node}", "property:score", "owner", "name")
        players, *nodes = reads.execute()
    rows = []
    for score, owner, name in nodes:
        score = json.loads(score or "null")
        # Players choose the values, so a score need not be a number.
        if type(score) in (int, float):
            rows.append({"name": json.loads(players[owner])["name"] if owner in players else name, "score": score})
    return sorted(rows, key=lambda row: (-row["score"], row["name"]))[:ROWS]


def rankings(store, room):
    """Yields the ranking now, after changes, and at least every ten seconds."""
    while True:
        # This comes first, so that a change during the reading is not missed.
        newest = store.xrevrange(f"{room}:events", count=1)
        yield ranking(store, room)
        store.xread({f"{room}:events": newest[0][0] if newest else 0}, count=1, block=10_000)
        time.sleep(0.1)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/":
            self.begin("text/html; charset=utf-8")
            self.wfile.write(Path(__file__).with_name("index.html").read_bytes())
        elif self.path == "/ranking":
            self.begin("text/event-stream")
            try:
                for rows in rankings(self.server.store, self.server.room):
                    self.wfile.write(f"data: {json.dumps(rows)}\n\n".encode())
            except (OSError, redis.RedisError) as error:
                self.log_error("%s", error)  # The browser reconnects by itself.
        else:
            self.send_error(404)

    def begin(self, content_type):
        self.send_response(200)
        self.send_header("Content-Type", content_type)
        self.end_headers()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--redis", default="redis://localhost", help="the URL that the server exports to")
    parser.add_argument("--room", default="default", help="the room's code")
    parser.add_argument("--port", type=int, default=8000)
    options = parser.parse_args()
    server = ThreadingHTTPServer(("127.0.0.1", options.port), Handler)
    server.store = redis.from_url(options.redis, decode_responses=True, socket_timeout=30)
    server.room = f"synced:{options.room}"
    print(f"leaderboard http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
