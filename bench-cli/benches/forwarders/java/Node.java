import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Forwards each new value to its other neighbours, and repeats it until they acknowledge it. */
public class Node {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final ScheduledExecutorService timers = Executors.newSingleThreadScheduledExecutor();
    private final Set<Long> values = new HashSet<>();
    private final Set<Long> unacknowledged = new HashSet<>();
    private String name;
    private JsonNode neighbours;
    private long lastId;

    public static void main(String[] arguments) throws IOException {
        var node = new Node();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode message = JSON.readTree(line);
            node.handle(message.get("src").asText(), message.get("body"));
        }
        node.timers.shutdownNow();
    }

    private synchronized void handle(String src, JsonNode body) {
        String type = body.get("type").asText();
        if (type.equals("broadcast_ok")) {
            unacknowledged.remove(body.get("in_reply_to").asLong());
            return;
        }

        ObjectNode reply = JSON.createObjectNode().put("type", type + "_ok").set("in_reply_to", body.get("msg_id"));
        switch (type) {
            case "init" -> name = body.get("node_id").asText();
            case "topology" -> neighbours = body.get("topology").get(name);
            case "read" -> values.forEach(reply.putArray("messages")::add);
            default -> learn(body.get("message").asLong(), src);
        }
        send(src, reply);
    }

    private void learn(long value, String src) {
        if (!values.add(value)) {
            return;
        }
        for (JsonNode peer : neighbours) {
            if (!peer.asText().equals(src)) {
                unacknowledged.add(++lastId);
                forward(peer.asText(), value, lastId);
            }
        }
    }

    private synchronized void forward(String peer, long value, long id) {
        if (unacknowledged.contains(id)) {
            send(peer, JSON.createObjectNode().put("type", "broadcast").put("message", value).put("msg_id", id));
            timers.schedule(() -> forward(peer, value, id), 1000, TimeUnit.MILLISECONDS);
        }
    }

    private void send(String dest, ObjectNode body) {
        JsonNode message = JSON.createObjectNode().put("src", name).put("dest", dest).set("body", body);
        System.out.println(message);
    }
}
