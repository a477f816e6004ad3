# frozen_string_literal: true

module Kathikon
  # Finds the jobs that must follow a spooled job. See "Keep the order" in client/writing-a-client.md.
  class SpoolOrder
    SCAN_FILES, SCAN_BYTES = 256, 1 << 20 # the most that one check reads
    MARK_TRIES = 8

    def self.plain(id) = id.to_s.b.delete("-").downcase

    def self.dependencies(job) = job.options[:after] ? Array(job.body["after"]).map { |id| plain(id) } : []

    def initialize(directory)
      @directory = directory
    end

    # Creates the markers for the published file `name`, and returns whether it has any.
    def mark(name, jobs)
      jobs.select { |job| job.options[:group_ordered] }.map { |job| markers_of(job) }.uniq.each { |markers| create(markers, name) }.any?
    end

    # Returns for each job whether it must go to the spool, because it follows an undelivered job.
    def followers(jobs)
      ids = jobs.any? { |job| !job.options[:batch] && SpoolOrder.dependencies(job).any? } ? spooled_ids : {}
      waiting = Hash.new { |_, markers| waiting?(markers) }
      jobs.map do |job|
        next false if job.options[:batch]
        follows = SpoolOrder.dependencies(job).any? { |id| ids.nil? || ids[id] }
        markers = job.options[:group_ordered] && markers_of(job)
        follows = waiting[markers] = follows || waiting[markers] if markers
        ids[SpoolOrder.plain(job.id)] = true if follows && ids
        follows
      end
    end

    private

    def markers_of(job)
      queue = job.options[:queue].to_s.b.gsub(%r{[^\w.:/-]}, "").tr("/", "+")
      "#{@directory}/#{queue.empty? ? "default" : queue}.ordered"
    end

    def create(markers, name, tries = MARK_TRIES)
      ignoring(Errno::EEXIST) do
        Dir.mkdir(markers)
        File.chmod((File.stat(@directory).mode & 0o777) | 0o070, markers)
      end
      ignoring(Errno::EEXIST) { File.new("#{markers}/#{name}", "wx", 0o640).close }
      File.open(markers, &:fsync)
    rescue SystemCallError # another process can remove the empty directory
      (tries -= 1).zero? ? raise : retry
    end

    def ignoring(error)
      yield
    rescue error
      nil
    end

    # Returns whether the block holds for a job file or marker in a directory, or whether the directory has too many to tell.
    def may_have?(directory)
      count = 0
      Dir.each_child(directory) do |name|
        return true if name.end_with?(".jobs") && !name.start_with?(".") && ((count += 1) > SCAN_FILES || yield(name))
      end
      false
    rescue SystemCallError => e
      !e.is_a?(Errno::ENOENT)
    end

    # Returns whether one of the markers may belong to an undelivered file. Removes stale markers.
    def waiting?(markers)
      found = may_have?(markers) do |name|
        File.exist?("#{@directory}/#{name}").tap { |exists| ignoring(SystemCallError) { File.unlink("#{markers}/#{name}") } unless exists }
      end
      ignoring(SystemCallError) { Dir.rmdir(markers) } unless found
      found
    end

    # Returns a hash whose keys are the ids of the undelivered jobs, or nil if the spool is too large or unreadable.
    def spooled_ids
      ids, bytes = {}, 0
      is_unknown = may_have?(@directory) do |name|
        about = File.lstat("#{@directory}/#{name}")
        next false unless about.file?
        next true if (bytes += about.size) > SCAN_BYTES
        File.binread("#{@directory}/#{name}").scan(/"id": *"([\h-]{32,36})"/) { |(id)| ids[SpoolOrder.plain(id)] = true }
        false
      rescue Errno::ENOENT
        false
      end
      ids unless is_unknown
    end
  end
end
