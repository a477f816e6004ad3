# frozen_string_literal: true

# A task that registers itself again whenever Rails reloads it.
class VersionTask
  include Kathikon::Task
  task "version", queue: "shop_scripts"

  def perform = { "version" => 1 }
end
