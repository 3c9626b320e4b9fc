# Answers each line with an id from a counter. With the argument "racy", two ids can be equal.
import os, sys, threading

lock, last = threading.Lock(), 0

def current():
    with lock:
        return last

def handle():
    global last
    if sys.argv[1] == "racy":
        new = current() + 1
        with lock:
            last = new
    else:
        with lock:
            new = last = last + 1
    os.write(1, b"%d\n" % new)

for line in sys.stdin:
    threading.Thread(target=handle).start()
