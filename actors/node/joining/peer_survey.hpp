#pragma once

#include "actors/node/node_config.hpp"
#include "actors/peer/inquiry.hpp"
#include "messages/membership.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

/// Asks a set of peer URLs in parallel, before this member's peer network runs. Not thread-safe.
class peer_survey {
public:
  /// With --auto-rejoin, starts with the URLs of --initial-cluster. `config` must outlive the
  /// survey.
  peer_survey(const node_config& config, std::shared_ptr<tls::tls_context> tls,
              std::shared_ptr<const clock> time);

  /// Adds the URLs of these members.
  void add(const configuration& members);

  /// Returns a result for each URL. Each step with a peer times out after a second.
  std::vector<peer::inquiry_result> ask_all(bool detect_etcd);

  /// Returns the first nonempty result of `judge` on the replies. Asks again, for up to 5 s, while
  /// a peer's name is still being resolved, or while a peer cannot yet verify this member's
  /// address.
  template <class Judge>
  auto find_objection(Judge judge) {
    for (const auto deadline = time_->now() + std::chrono::seconds{5};;) {
      const auto replies = ask_all(false);
      if (auto objection = judge(replies); objection || !await_retry(replies, deadline))
        return objection;
    }
  }

  /// Sends a request to one of the URLs. Its effect shows in later results.
  void send(const std::string& url, const rejoin_request_v1& request);

private:
  void add(const std::vector<std::string>& urls);

  /// Sleeps and returns true if there is time left and a reply is not final.
  bool await_retry(const std::vector<peer::inquiry_result>& replies, time_point deadline) const;

  const node_config& config_;
  std::shared_ptr<tls::tls_context> tls_;
  std::shared_ptr<const clock> time_;
  std::map<std::string, peer::inquiry> peers_;
};

} // namespace troupe
