// Finds the messages that contain a value. Runs after draw.js and shares its globals.
const plain = (value) => (typeof value === "string" ? value : JSON.stringify(value));
const isObject = (json) => typeof json === "object" && json !== null;
const fields = (json) => (Array.isArray(json) ? json.map((item) => ["", item]) : Object.entries(json));

// Returns whether a field of message `i` numbers or counts something. The run has shown which of the nodes' fields do.
const isCounter = (i, name) =>
  name === "msg_id" || name === "in_reply_to" || (data.counters.includes(name) && kindOf(i) !== "clients");

// A counter may also be one place of the tuples in a list, such as "values[0]".
const hasCounterInTuples = data.counters.some((name) => name.endsWith("]"));
function withoutCounters(i, name, part) {
  if (isCounter(i, name)) return undefined;
  if (!hasCounterInTuples || !Array.isArray(part)) return part;
  const values = (tuple) => tuple.filter((_, place) => !isCounter(i, `${name}[${place}]`));
  return part.map((item) => (Array.isArray(item) ? values(item) : item));
}

// In `kafka`, keys, offsets and messages are all small numbers.
const isKafka = texts.some((text, i) => kindOf(i) === "clients" && /"type": ?"(send|poll)"/.test(text));

// An offset says where a message stands, and a list of keys asks for offsets, so neither carries a message.
function withoutOffsets(name, part) {
  if (name.endsWith("offset") || name.endsWith("offsets") || name === "keys") return undefined;
  const isPair = (entry) => Array.isArray(entry) && entry.length === 2 && entry.every(Number.isFinite);
  return Array.isArray(part) && part.every(isPair) ? part.map(([, message]) => [message]) : part;
}

// Returns the body of message `i` without its counters, or its text if that was truncated.
function parsed(i) {
  try {
    return JSON.parse(texts[i], (name, part) => withoutCounters(i, name, isKafka ? withoutOffsets(name, part) : part));
  } catch {
    return texts[i];
  }
}

// Returns whether message `i` contains `value` as a number, string or key. Scans the text, because parsing long
// lists would take seconds.
function mentions(i, value) {
  if (isKafka || (hasCounterInTuples && kindOf(i) !== "clients")) return has(parsed(i), value);
  const text = texts[i];
  for (let at = text.indexOf(value); at >= 0; at = text.indexOf(value, at + 1)) {
    const [before, after] = [text[at - 1] ?? "", text[at + value.length] ?? ""];
    if (before === '"' && after === '"') return true;
    if (!" ,:[".includes(before) || !" ,}]".includes(after)) continue;
    const endOfField = text.lastIndexOf('"', at);
    const field = text.slice(text.lastIndexOf('"', endOfField - 1) + 1, endOfField);
    // In {"17": 1} the key is the value, and the number is only a placeholder.
    const isPlaceholder = /^-?\d+$/.test(field) && text.slice(endOfField + 1, at).trim() === ":";
    if (!isCounter(i, field) && !isPlaceholder) return true;
  }
  return false;
}

// Returns whether `json` contains `value` at any depth, as a value or as a key.
function has(json, value) {
  if (!isObject(json)) return plain(json) === value;
  // In {"17": 1} the key is the value, and the number is only a placeholder.
  return fields(json).some(
    ([name, part]) => name === value || (!(typeof part === "number" && /^-?\d+$/.test(name)) && has(part, value)),
  );
}

// Returns whether `text` names `key`. A node may store the log 9 under "log_9".
const namesKey = (text, key) => text === key || (isKafka && text.split(/[^\p{L}\p{N}]+/u).includes(key));

// Returns whether `json` pairs `key` with `value`: as a field's name and content, or as siblings.
function hasTogether(json, key, value) {
  if (!isObject(json)) return false;
  const parts = fields(json);
  const mayHaveKey = !Array.isArray(json) || typeof json[0] === "string";
  return parts.some(
    ([name, part], place) =>
      (namesKey(name, key) && has(part, value)) ||
      (mayHaveKey &&
        (isKafka ? typeof part === "string" : !isObject(part)) &&
        namesKey(plain(part), key) &&
        parts.some(([, other], i) => i !== place && has(other, value))) ||
      hasTogether(part, key, value),
  );
}

// Returns the indices of the messages that contain all `terms` as substrings.
const containing = (terms) => [...texts.keys()].filter((i) => terms.every((term) => texts[i].includes(term)));

// Returns the indices of the messages that carry `terms`: values, or a key and its value.
function carrying(terms) {
  const isAbout = (i) =>
    terms.length === 2 ? hasTogether(parsed(i), ...terms) : terms.every((term) => mentions(i, term));
  return terms.length === 0 ? [] : containing(terms).filter(isAbout);
}

// Returns the indices of the messages that match a typed search, and its terms. Looks for a value, then for a key
// with a value. Other text is found anywhere, but a number is never a part of a longer one.
// oxlint-disable-next-line no-unused-vars -- view.js calls it.
function about(text) {
  const words = text.split(/[\s,:]+/).filter(Boolean);
  for (const terms of [[text], words]) {
    const found = carrying(terms);
    if (found.length > 0) return [found, terms];
  }
  const hasNumber = words.some((word) => /^-?\d+$/.test(word));
  return [hasNumber ? [] : containing(words), words];
}

// Returns whether we cannot know that message `i` carries `terms`. Only the format of the clients' messages is fixed.
// oxlint-disable-next-line no-unused-vars -- view.js calls it.
const isGuess = (i, terms) => (isKafka || terms.length === 2) && kindOf(i) !== "clients";
