defmodule Billing.MixProject do
  use Mix.Project

  def project do
    kathikon = {:kathikon, git: System.fetch_env!("REPOSITORY"), sparse: "client/elixir"}
    # A copy of conda-forge's Erlang cannot find its OpenSSL, so the release uses the installed one.
    [app: :billing, version: "1.0.0", deps: [kathikon], releases: [billing: [include_erts: false]]]
  end

  def application, do: [mod: {Billing, []}]
end
