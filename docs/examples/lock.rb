# Holds the lock "report" while it handles each line of its input. Needs Ruby 3.1.
# Usage: seq 3 | ruby lock.rb URL...    (one URL for each node; a secret goes in TICKET_SECRET)
require "json"
require "net/http"

NODES = ARGV.map { |url| URI(url) }
LEASE = Integer(ENV.fetch("LEASE", 10))
HEADERS = { "Content-Type" => "application/json", "Authorization" => "Bearer #{ENV['TICKET_SECRET']}" }.freeze

# Tries the nodes in turn until one decides.
def call(path, attempts = 100, **params)
  node = NODES.first
  options = { use_ssl: node.scheme == "https", open_timeout: 3, read_timeout: params.fetch(:wait, 0) + 3 }
  response = Net::HTTP.start(node.hostname, node.port, **options) do |http|
    http.post(path, { key: "report", **params }.to_json, HEADERS)
  end
  raise IOError, response.body if response.code.start_with?("429", "5")

  JSON.parse(response.body)
rescue IOError, SystemCallError, SocketError, Timeout::Error, OpenSSL::SSL::SSLError
  raise if (attempts -= 1).zero?

  NODES.rotate!
  sleep 0.3
  retry
end

def renew(token)
  renewal = call("/renew", token:, lease: LEASE)
  abort "lock lost: #{renewal['message']}" unless renewal["lease_s"]
end

# The wait is longer than the lease, so a repeat outlasts a grant whose response was lost.
grant = call("/acquire", lease: LEASE, wait: 3 * LEASE)
token = grant["token"] or abort "not acquired: #{grant['message']}"
$stdout.sync = true
begin
  $stdin.each_line(chomp: true) do |line|
    renew(token)
    puts "#{line} under token #{token}" # your work; each step must be well within the lease
  end
  renew(token) # fails if the lock did not outlast the last step
ensure
  call("/release", token:)
end
