# frozen_string_literal: true

# The conformance tester for the Ruby package.
require_relative "../../../../client/ruby/lib/kathikon/testing"

# Prints each of its runs.
class Charge
  include Kathikon::Task
  task "charge"

  def perform(names:)
    job, name = Kathikon.current, names.pop
    puts "ran #{name}, attempt #{job.attempt}, step #{job.step("a") { job.attempt }}"
    CLIENT.enqueue(job_of("child", job.id)) if name == "parent"
  end
end

CLIENT = Kathikon.client
def job_of(name, key = name) = Charge.set(key: key).job(names: [name])

def respond(helper, verb, *words)
  case verb
  when "enqueue" then CLIENT.enqueue(job_of(*words)).outcome
  when "resend" then CLIENT.enqueue(@unknown).outcome
  when "bulk" then CLIENT.enqueue_many(words.map { |name| job_of(name) }).then { |made| "#{made.new} new, #{made.exists} exist" }
  when "batch" then CLIENT.batch(then: Charge.job(names: ["callback"])) { |batch| batch.enqueue(job_of("member")) }.then { "ok" }
  when "fail" then helper.fail_next(words == ["unknown"] ? Kathikon::OutcomeUnknown : Kathikon::Unavailable).then { "ok" }
  else
    words == ["leader"] ? helper.kill_leader : helper.public_send(verb, *words.map(&:to_i))
    helper.leader ? "a leader" : "no leader"
  end
end

def serve(helper)
  $stdin.each_line do |line|
    puts respond(helper, *line.split)
  rescue Kathikon::Unavailable
    puts "unavailable"
  rescue Kathikon::OutcomeUnknown => e
    @unknown = e.job
    puts "unknown"
  end
end

$stdout.sync = true
if ENV.fetch("HELPER") == "cluster"
  Kathikon::Testing.cluster(settings: ENV.fetch("SETTINGS")) { |nodes| serve(nodes) }
else
  Kathikon::Testing.recorded do |jobs|
    serve(jobs)
    jobs.run(twice: true)
    jobs.run_callbacks(twice: true)
  end
end
