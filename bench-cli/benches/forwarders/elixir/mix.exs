defmodule Forwarder.MixProject do
  use Mix.Project

  def project do
    [app: :forwarder, version: "0.1.0", elixir: "~> 1.18", escript: [main_module: Forwarder]]
  end
end
