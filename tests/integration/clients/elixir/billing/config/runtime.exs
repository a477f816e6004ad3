import Config

config :billing, grace: String.to_integer(System.fetch_env!("GRACE")), directory: File.cwd!()
