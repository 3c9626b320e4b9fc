defmodule Forwarder do
  @moduledoc "Forwards each new value to its other neighbours, and repeats it until they acknowledge it."
  use GenServer

  @retry_ms 1000

  def main(_arguments) do
    {:ok, server} = GenServer.start_link(__MODULE__, nil)
    Enum.each(IO.stream(:stdio, :line), &send(server, JSON.decode!(&1)))
  end

  @impl true
  def init(_), do: {:ok, %{name: nil, neighbours: [], values: MapSet.new(), unacknowledged: %{}}}

  @impl true
  def handle_info({:forward, id}, state) do
    with {peer, value} <- state.unacknowledged[id] do
      write(state, peer, %{type: "broadcast", message: value, msg_id: id})
      Process.send_after(self(), {:forward, id}, @retry_ms)
    end

    {:noreply, state}
  end

  def handle_info(%{"body" => %{"in_reply_to" => id}}, state) do
    {:noreply, %{state | unacknowledged: Map.delete(state.unacknowledged, id)}}
  end

  def handle_info(%{"src" => src, "body" => %{"type" => type} = body}, state) do
    {fields, state} = handle(type, body, src, state)
    write(state, src, Map.merge(fields, %{type: type <> "_ok", in_reply_to: body["msg_id"]}))
    {:noreply, state}
  end

  defp handle("init", body, _, state), do: {%{}, %{state | name: body["node_id"]}}
  defp handle("topology", body, _, state), do: {%{}, %{state | neighbours: body["topology"][state.name]}}
  defp handle("read", _, _, state), do: {%{messages: MapSet.to_list(state.values)}, state}

  defp handle("broadcast", %{"message" => value}, src, state) do
    peers = if value in state.values, do: [], else: state.neighbours -- [src]

    unacknowledged =
      for peer <- peers, into: state.unacknowledged do
        id = System.unique_integer([:positive])
        send(self(), {:forward, id})
        {id, {peer, value}}
      end

    {%{}, %{state | values: MapSet.put(state.values, value), unacknowledged: unacknowledged}}
  end

  defp write(state, dest, body), do: IO.puts(JSON.encode!(%{src: state.name, dest: dest, body: body}))
end
