defmodule Billing.MixProject do
  use Mix.Project

  def project do
    kathikon = {:kathikon, git: System.fetch_env!("REPOSITORY"), sparse: "client/elixir"}
    [app: :billing, version: "1.0.0", deps: [kathikon], releases: [billing: [strip_beams: false]]]
  end

  def application, do: [mod: {Billing, []}]
end
