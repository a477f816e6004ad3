# frozen_string_literal: true

# Repeats an enqueue whose key another team has used, adds a dependent job, and cancels the first job.
require "kathikon"

client = Kathikon.client
first, again = Array.new(2) { client.enqueue("send", {}, queue: "mail.ruby", key: "ruby") }
follower = client.enqueue("send", {}, queue: "mail.ruby", after: [first])
first.cancel
puts [first, again, follower].map(&:outcome).join(" ")
