#include "actors/relay/cache_link.hpp"

#include "actors/relay/relay_path.hpp"
#include "actors/runtime/log/log.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::chrono::seconds read_check_timeout{5};
constexpr std::chrono::seconds cache_page_timeout{15};

} // namespace

cache_actor cache_link::spawn(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
                              cache_host host) {
  max_backlog_bytes_ = host.config.max_backlog_bytes;
  host.call = [loop = std::move(loop), weak = weak_from_this()](cache_calls&& calls) {
    loop->post([weak, calls = std::move(calls)] {
      if (const auto self = weak.lock())
        self->start(calls);
    });
  };
  actor_ = system.spawn<caf::detached>(cache_behavior,
                                       std::make_shared<const cache_host>(std::move(host)));
  return actor_;
}

void cache_link::on_feed(feed_update update) {
  if (*backlog_bytes_ > max_backlog_bytes_ && !update.events.empty()) {
    update.events = std::vector<mvcc::event>{};
    update.lost = true;
  }
  std::size_t bytes = 0;
  for (const auto& event : update.events)
    bytes += clients::range_copy::footprint(event.kv.key.size() + event.kv.value.size());
  *backlog_bytes_ += bytes;
  const auto release = [backlog = backlog_bytes_, bytes](void*) { *backlog -= bytes; };
  caf::anon_send(actor_, cache_events{std::move(update), {nullptr, release}});
}

void cache_link::start(const cache_calls& calls) {
  const auto now = own_.loop().now();
  for (const auto& check : calls.checks) {
    clients::call_options options{.deadline = now + read_check_timeout,
                                  .require_leader = check.caller->require_leader,
                                  .token = check.caller->token};
    if (!check.caller->relay_path.empty())
      options.metadata.emplace_back(relay_path_key, check.caller->relay_path);
    checks_[check.id] = callers_.call(
      check.request, std::move(options), [this, id = check.id](const auto&, const auto& response) {
        source_.note_term(response.header().raft_term());
        source_.request_revision(response.header().revision());
        caf::anon_send(actor_, cache_check_done{id, response.header()});
        checks_.erase(std::uint64_t{id});
      });
  }
  for (const auto& page : calls.pages)
    pages_[page.id] =
      own_.call(page.request, {.deadline = now + cache_page_timeout, .require_leader = true},
                [this, id = page.id](const auto& status, etcdserverpb::RangeResponse&& response) {
                  if (!status.ok())
                    log::warn("failed to load keys into the cache; forwarding their reads",
                              {{"error", status.message}});
                  caf::anon_send(actor_, cache_page_read{id, std::move(response)});
                  pages_.erase(std::uint64_t{id});
                });
}

} // namespace troupe::relays
