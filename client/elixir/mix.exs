defmodule Kathikon.MixProject do
  use Mix.Project

  def project do
    [
      app: :kathikon,
      version: "0.12.0-dev",
      elixir: "~> 1.14",
      description: "Client for Kathikon, a replicated job queue: enqueue jobs and run workers",
      package: [licenses: ["Apache-2.0"], links: %{}, files: ~w(lib mix.exs README.md LICENSE .formatter.exs)]
    ]
  end

  def application do
    [mod: {Kathikon.Application, []}, extra_applications: [:logger, :crypto, :ssl, :public_key]]
  end
end
