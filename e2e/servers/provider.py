#!/usr/bin/env python3
"""A cloud's API in small: it decides which replica gets the packets to a service address.

    provider.py serve ADDRESS PORT     in the client's namespace: routes an address to whoever asks for it
    provider.py held ADDRESS EPOCH     what `galectl addresses --exec` calls on a replica

The first request of each caller for an address is refused. Each caller whose IP is in the file that PROVIDER_SLOW names gets its
route only when the file no longer has it, also if it does not wait for the answer any more. The server prints one line for each route:
ADDRESS CALLER EPOCH, and ADDRESS CALLER waits before a late one.
"""
import http.server
import os
import subprocess
import sys
import time
import urllib.error
import urllib.request

CLIENT = ("10.98.1.100", 8000)
asked = set()


def slow():
    try:
        with open(os.environ.get("PROVIDER_SLOW", ""), encoding="ascii") as file:
            return file.read().split()
    except OSError:
        return []


class Provider(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):  # noqa: N802
        caller, (address, epoch) = self.client_address[0], self.path.strip("/").split("/")
        if (caller, address) not in asked:
            asked.add((caller, address))
            self.send_error(503, "try again")
            return
        if caller in slow():
            print(address, caller, "waits", flush=True)
            while caller in slow():
                time.sleep(0.05)
        hop = caller if "." in address else "fd98:1::" + caller.split(".")[-1]
        subprocess.run(["ip", "route", "replace", address, "via", hop], check=True)
        print(address, caller, epoch, flush=True)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


if sys.argv[1] == "serve":
    http.server.ThreadingHTTPServer((sys.argv[2], int(sys.argv[3])), Provider).serve_forever()
url = "http://%s:%d/%s/%s" % (*CLIENT, *sys.argv[2:4])
try:
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(url, method="PUT"), timeout=20).close()
except urllib.error.URLError as error:
    sys.exit(f"provider: {error}")
