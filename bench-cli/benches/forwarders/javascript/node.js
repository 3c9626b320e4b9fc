// Forwards each new value to its other neighbours, and repeats it until they acknowledge it.
"use strict";

const readline = require("readline");

const RETRY_MS = 1000;

const values = new Set();
const unacknowledged = new Set();
let name = "";
let neighbours = [];
let lastId = 0;

function send(dest, body) {
  console.log(JSON.stringify({ src: name, dest, body }));
}

function forward(peer, value, id) {
  if (unacknowledged.has(id)) {
    send(peer, { type: "broadcast", message: value, msg_id: id });
    setTimeout(() => forward(peer, value, id), RETRY_MS);
  }
}

function learn(value, src) {
  values.add(value);
  for (const peer of neighbours.filter((peer) => peer !== src)) {
    unacknowledged.add(++lastId);
    forward(peer, value, lastId);
  }
}

function handle({ src, body }) {
  if (body.type === "broadcast_ok") {
    unacknowledged.delete(body.in_reply_to);
    return;
  }

  const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id };
  if (body.type === "init") {
    name = body.node_id;
  } else if (body.type === "topology") {
    neighbours = body.topology[name];
  } else if (body.type === "read") {
    reply.messages = [...values];
  } else if (!values.has(body.message)) {
    learn(body.message, src);
  }
  send(src, reply);
}

readline.createInterface({ input: process.stdin }).on("line", (line) => handle(JSON.parse(line)));
