// Forwards each new value to its other neighbours, and repeats it until they acknowledge it.
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

var values = new HashSet<long>();
var unacknowledged = new ConcurrentDictionary<long, long>();
var neighbours = Array.Empty<string>();
var name = "";
var lastId = 0L;

while (Console.ReadLine() is string line)
{
    var message = JsonNode.Parse(line);
    Handle((string)message["src"], message["body"]);
}

void Handle(string src, JsonNode body)
{
    var type = (string)body["type"];
    if (type == "broadcast_ok")
    {
        unacknowledged.TryRemove((long)body["in_reply_to"], out _);
        return;
    }

    var reply = new JsonObject { ["type"] = type + "_ok", ["in_reply_to"] = (long)body["msg_id"] };
    if (type == "init")
        name = (string)body["node_id"];
    else if (type == "topology")
        neighbours = body["topology"][name].Deserialize<string[]>();
    else if (type == "read")
        reply["messages"] = JsonSerializer.SerializeToNode(values);
    else if (values.Add((long)body["message"]))
        foreach (var peer in neighbours.Where(peer => peer != src))
            _ = Forward(peer, (long)body["message"], ++lastId);
    Send(src, reply);
}

async Task Forward(string peer, long value, long id)
{
    unacknowledged[id] = value;
    while (unacknowledged.ContainsKey(id))
    {
        Send(peer, new JsonObject { ["type"] = "broadcast", ["message"] = value, ["msg_id"] = id });
        await Task.Delay(1000);
    }
}

void Send(string dest, JsonObject body) =>
    Console.WriteLine(new JsonObject { ["src"] = name, ["dest"] = dest, ["body"] = body }.ToJsonString());
