# frozen_string_literal: true

require "digest"
require "fileutils"
require "open3"
require_relative "../../../../client/ruby/test/worker_process"

# Tests which queues the worker of a Rails application serves.
class RailsQueuesTest < Minitest::Test
  include WorkerProcess

  def write(name, text)
    FileUtils.mkdir_p(File.dirname("#{@directory}/#{name}"))
    File.write("#{@directory}/#{name}", text)
  end

  # `jobs` has the body of each job class.
  def application(jobs, frameworks: [], config: "")
    jobs.each { |name, body| write("app/jobs/#{name}_job.rb", "class #{name.capitalize}Job < ActiveJob::Base; def perform(*) = nil; #{body}; end") }
    write("config/environment.rb", <<~RUBY)
      %w[logger rails active_job/railtie #{frameworks.join(" ")} kathikon].each { |name| require name }
      class Shop < Rails::Application
        config.load_defaults Rails::VERSION::STRING.to_f
        config.root = File.expand_path("..", __dir__)
        config.eager_load = false
        config.secret_key_base = "x" * 32
        config.logger = Logger.new(File::NULL)
        config.active_job.queue_adapter = :kathikon
        #{config}
      end
      Rails.application.initialize!
    RUBY
  end

  # Evaluates the expressions in the application, and returns the ids of the jobs that they enqueue.
  def enqueue(*expressions)
    ids, errors, status = Open3.capture3(RbConfig.ruby, "-I#{PACKAGE}/lib", "-r./config/environment", "-e",
                                         "puts [#{expressions.join(", ")}].map(&:provider_job_id)", chdir: @directory)
    assert_predicate status, :success?, errors
    ids.split
  end

  def served_queues
    limit = Kathikon.now + DEADLINE
    sleep 0.02 until log.include?("with concurrency") || !@worker.alive? || Kathikon.now > limit
    (log[/serving queues (.*) with concurrency \d+/, 1] or flunk(log)).split(", ")
  end

  def start_worker_as(*rights, flags: [])
    token = "kth_#{"7" * 64}"
    client.request("PUT", "/v1/users/anonymous", { rights: ["cluster"] })
    client.request("PUT", "/v1/users/shop", { rights: rights })
    hash = Digest::SHA256.hexdigest(Digest::SHA256.hexdigest("#{token}6b617468696b6f6e")) # as openapi.yaml describes
    client.request("POST", "/v1/users/shop/tokens", { hash: hash })
    start_worker(*flags, env: { "KATHIKON_TOKEN" => token })
  end

  def test_a_job_without_queue_as_runs_and_deliver_later_sends_the_email
    application({ plain: "" }, frameworks: %w[action_mailer/railtie], config: <<~RUBY)
      config.action_mailer.delivery_method = :file
      config.action_mailer.file_settings = { location: "outbox" }
    RUBY
    write("app/mailers/shop_mailer.rb", <<~RUBY)
      class ShopMailer < ActionMailer::Base
        def thanks = mail(from: "shop@example.org", to: "ada@example.org", body: "thank you")
      end
    RUBY
    start_worker
    enqueue("PlainJob.perform_later", "ShopMailer.thanks.deliver_later").each { |id| result_of(id) }
    assert_includes File.read("#{@directory}/outbox/ada@example.org"), "thank you"
    assert_equal %w[default], served_queues
  end

  def test_names_follow_the_settings_of_rails
    jobs = { named: "queue_as :money", block: "queue_as { :reports }", own: "self.queue_name_prefix = 'own'",
             courier: "queue_as { arguments.first.underscore }" }
    frameworks = %w[active_record/railtie action_controller/railtie action_mailer/railtie active_storage/engine action_mailbox/engine]
    application(jobs, frameworks: frameworks, config: <<~RUBY)
      config.active_job.queue_name_prefix = "shop"
      config.active_job.queue_name_delimiter = "."
      config.active_job.default_queue_name = "usual"
      config.action_mailer.deliver_later_queue_name = :emails
      config.active_record.queues.destroy = :destroy
      config.active_storage.service_configurations = {}
      config.active_storage.queues.analysis = :files
      config.action_mailbox.queues.routing = :inbox
    RUBY
    write("app/mailers/news_mailer.rb", "class NewsMailer < ActionMailer::Base; self.delivery_job = CourierJob; end")
    start_worker(env: { "DATABASE_URL" => "postgresql:///never_opened" })
    assert_equal "shop.money", served_queues.first
    assert_equal %w[own.usual shop.destroy shop.emails shop.files shop.inbox shop.money shop.news_mailer shop.reports shop.usual], served_queues.sort
    refute_match(/WARN/, log)
  end

  def test_a_queue_that_cannot_be_determined_or_claimed_is_skipped_with_a_warning
    application({ tenant: "queue_as { arguments.join }", broken: "queue_as { raise 'no tenant' }", odd: "queue_as { 'a b' }",
                  typo: "queue_as 'low priority'", plain: "" })
    start_worker
    result_of(enqueue("PlainJob.perform_later").first)
    assert_equal %w[default], served_queues
    [/TenantJob: it depends on the job's arguments.*--queue/, /BrokenJob: no tenant/,
     /"low priority", "a b": not a valid/].each { |text| assert_match(text, log) }
  end

  def test_a_worker_warns_if_nothing_uses_kathikon
    application({ plain: "" }, config: "config.active_job.queue_adapter = :async")
    start_worker
    assert_equal %w[default], served_queues
    assert_equal 1, log.scan(%r{WARN.*no job class uses Kathikon.*:async.*config/environments/development.rb}).size, log
    result_of(client.enqueue("PlainJob", { job_class: "PlainJob" }).id)
  end

  def test_a_worker_starts_if_a_class_cannot_name_its_adapter
    application({ plain: "", routed: "def self.queue_adapter = raise('no tenant')" }, config: "config.active_job.queue_adapter = :async")
    start_worker
    assert_equal %w[default], served_queues
    refute_match(/WARN/, log)
  end

  def test_a_worker_does_not_warn_if_one_class_uses_kathikon
    application({ plain: "", moved: "self.queue_adapter = :kathikon" }, config: "config.active_job.queue_adapter = :async")
    start_worker
    assert_equal %w[default], served_queues
    refute_match(/WARN/, log)
  end

  def test_a_worker_does_not_warn_if_a_native_task_uses_kathikon
    application({ plain: "" }, config: "config.active_job.queue_adapter = :async")
    write("app/jobs/native.rb", "class Native; include Kathikon::Task; task 'native'; end")
    start_worker
    assert_equal %w[default], served_queues
    refute_match(/WARN/, log)
  end

  def test_the_queue_option_turns_discovery_off
    application({ named: "queue_as :money", plain: "" })
    start_worker("--queue", "urgent")
    assert_equal %w[urgent], served_queues
  end

  def test_a_user_without_permission_for_default_serves_the_other_queues
    application({ named: "queue_as :money", block: "queue_as { 'reports.daily' }", plain: "" })
    start_worker_as("claim:money", "enqueue,claim:reports.*", "enqueue:default")
    enqueue("NamedJob.perform_later", "BlockJob.perform_later").each { |id| result_of(id) }
    assert_equal 1, log.scan(%(not serving "default": the user has no claim permission)).size, log
  end

  def test_a_pool_whose_discovered_queues_are_all_forbidden_does_not_stop_the_worker
    application({ named: "queue_as :money" })
    start_worker_as("claim:money", flags: %w[--concurrency money=2])
    sleep 0.02 until log.include?(%(not serving "default")) || !@worker.alive?
    result_of(enqueue("NamedJob.perform_later").first)
  end

  def test_a_forbidden_queue_that_a_class_names_is_an_error
    application({ named: "queue_as :money" })
    start_worker_as("claim:default")
    assert_equal 1, exit_status
    assert_includes log, "may not claim from queue 'money'"
  end
end
