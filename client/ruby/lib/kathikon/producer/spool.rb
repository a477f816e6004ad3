# frozen_string_literal: true

require_relative "../handler/trace"
require_relative "../transport/transport"
require_relative "job"
require_relative "spool_order"
require_relative "validation"

module Kathikon
  # A local directory of jobs that `kathikon relay --spool` forwards to the cluster. A Client with
  # the `spool` option uses it during an outage. Use it directly to avoid waiting for a distant
  # cluster. client/writing-a-client.md describes the file format.
  class Spool
    FILE_BYTES = 8 << 20 # the largest file that the relay reads
    FREE_PERCENT = 10 # the spool leaves this share of the file system free

    @lock, @latest_ms = Mutex.new, 0

    # Returns the file name for a request that starts now. The name sorts after this process's earlier
    # names. The cluster counts a job's delay from the time in the name. A serial number orders the
    # names within one millisecond, because adding to the time would move it into the future at high
    # rates. Internal to the client.
    def self.next_name
      @lock.synchronize do
        # A fork needs its own names.
        @process, @serial = Kathikon.process_key, SecureRandom.random_number(1 << 63) unless @process == Kathikon.process_key
        @latest_ms = [@latest_ms, Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond)].max
        format("%013d-%016x.jobs", @latest_ms, @serial += 1)
      end
    end

    # Raises Invalid unless `directory` is a writable directory. `setting` is internal.
    def initialize(directory, setting = "spool")
      @directory = File.expand_path(directory)
      @order = SpoolOrder.new(@directory)
      return if File.directory?(@directory) && File.writable?(@directory) && File.executable?(@directory)
      raise Invalid.new("#{setting}: #{directory} is not a writable directory; kathikon relay --spool creates it", field: "spool")
    rescue TypeError => e
      raise TypeError, "spool: #{e.message}"
    end

    # Writes a job to the spool, and returns its id once the job is on disk. The arguments are those
    # of Client#enqueue. Raises Invalid for an invalid job or a batch member, SystemCallError if nothing was written,
    # and OutcomeUnknown if the job was written but may not survive a power failure.
    def enqueue(job, args = {}, **options)
      job = NewJob.from(job, args, **options)
      raise Invalid.new("task #{job.worker} names a client whose spool is not #{@directory}", field: "client") unless delivers?(job)
      write([job], Spool.next_name)
      job.id
    end

    # Returns false if this spool's relay may serve another cluster than the job's. Internal to the client.
    def delivers?(job) = job.client.nil? || job.client.transport.settings.own_spool&.then { |own| File.identical?(File.expand_path(own), @directory) }

    # Returns for each job whether it must follow a spooled job. Internal to the client.
    def followers(jobs) = @order.followers(jobs).zip(jobs).map { |follows, job| follows && delivers?(job) }

    # Writes the jobs of one request to one file, atomically. Like the cluster, it stores the valid jobs
    # and then raises Invalid for the first other job. Internal to the client.
    def write(jobs, name)
      invalid, valid = jobs.partition { |job| Validation.problem(job.body) }
      write_file(valid, name) if valid.any?
      job = invalid.first or return
      problem = Validation.problem(job.body)
      raise Invalid.new("job #{job.id} (#{job.worker}): #{problem}", field: problem[/\w+/])
    end

    private

    def write_file(jobs, name)
      lines = jobs.map { |job| line(job) }
      suffix_bytes_max = ((FILE_BYTES - lines.sum(&:bytesize)) / lines.size) - 1
      text = jobs.zip(lines).map { |job, line| "#{line}#{trace_suffix(job, suffix_bytes_max)}\n" }.join
      raise Invalid.new("the jobs have #{text.bytesize} bytes; a spool file holds #{FILE_BYTES}", field: "args") if text.bytesize > FILE_BYTES
      raise Errno::ENOSPC, "the file system of #{@directory} has less than #{FREE_PERCENT}% free" if nearly_full?
      publish(name, text)
      make_durable(name, jobs)
    end

    # Returns a job's line. It matches the HTTP body, except that `meta` is encoded as a string.
    def line(job)
      if job.options[:batch]
        raise Invalid.new("batch: batch members cannot be spooled, because the batch may finish before they are relayed", field: "batch")
      end
      body = job.body
      body["meta_base64"] = [Kathikon.to_json(body.delete("meta"))].pack("m0") if body.key?("meta")
      Kathikon.to_json(body)
    end

    # Returns the bits of the job's trace context as spaces and tabs, which every release's relay reads.
    # It omits the `tracestate` if the result would be longer than `bytes_max`.
    def trace_suffix(job, bytes_max)
      context = job.trace || Tracing.context or return ""
      fitting = [context, context.partition(" ").first].find { |text| text.bytesize * 8 <= bytes_max }
      fitting.to_s.unpack1("B*").tr("01", " \t")
    rescue StandardError # the job matters more than its trace
      ""
    end

    def publish(name, text)
      hidden = "#{@directory}/.#{name}"
      File.open(hidden, "wbx", 0o640) do |file|
        file.chmod(0o640) # override the umask, because the relay may be another user in the group
        file.write(text)
        file.fdatasync
        file.close # some file systems report a failed write only now
        File.rename(hidden, "#{@directory}/#{name}")
      rescue Exception
        File.unlink(hidden) if File.exist?(hidden)
        raise
      end
    end

    def make_durable(name, jobs)
      is_ordered = @order.mark(name, jobs)
      File.open(@directory, &:fsync)
      # Another process's next file must sort after this file.
      sleep(0.001) if is_ordered && Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond) == name.to_i
    rescue SystemCallError => e
      raise OutcomeUnknown.new("job #{jobs.first.id} is in the spool, but may not survive a power failure: #{e.message}", job: jobs.first)
    end

    # Returns whether the file system is short of blocks or inodes. Ruby has no statvfs(), so this
    # method runs stat(1), at most once per second. Without that program, only a failed write stops
    # the spool.
    def nearly_full?
      return @nearly_full if @checked_at && Kathikon.now < @checked_at + 1
      counts = IO.popen(["stat", "-f", "-c", "%a %b %d %c", @directory], err: File::NULL, &:read).split.map(&:to_i)
      @nearly_full = counts.size == 4 && counts.each_slice(2).any? { |free, total| free * 100 < total * FREE_PERCENT }
      @checked_at = Kathikon.now
      @nearly_full
    rescue SystemCallError
      false
    end
  end
end
