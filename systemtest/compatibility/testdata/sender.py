"""The sender of worker_test.go: sender.py QUEUE END_FILE"""

import itertools
import os
import sys
import time

from fastqueue import Client

name, end_file = sys.argv[1:]
queue = Client().queue(name, text=True)
for number in itertools.count():
    if os.path.exists(end_file):
        break
    queue.send(f"job-{number} ok")
    print(f"sent job-{number}", flush=True)
    time.sleep(0.2)
print("end")
