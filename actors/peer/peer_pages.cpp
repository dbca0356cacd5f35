#include "actors/peer/peer_pages.hpp"

#include "actors/net/port/url_parts.hpp"
#include "actors/runtime/text/json_string.hpp"
#include "messages/version.hpp"

#include <boost/algorithm/string/split.hpp>
#include <fmt/format.h>
#include <utility>
#include <vector>

namespace troupe::peer {

namespace {

struct page_response {
  std::string_view status;
  std::string body;
  /// Each ends with CRLF.
  std::string headers = {};

  std::string text(bool with_body) const {
    return fmt::format("HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n{}{}: 1\r\n"
                       "Connection: close\r\n\r\n{}",
                       status,
                       status.starts_with("200") ? "application/json" : "text/plain; charset=utf-8",
                       body.size(), headers, peer_pages::marker_header, with_body ? body : "");
  }
};

std::string json_strings(const std::vector<std::string>& texts) {
  std::string result;
  for (const auto& text : texts)
    result += (result.empty() ? "" : ",") + json_string(text);
  return '[' + result + ']';
}

/// As etcd encodes a member: empty fields are omitted.
std::string member_json(member_id id, const configured_member& member,
                        const published_member& published) {
  auto result = fmt::format(R"({{"id":{},"peerURLs":{})", id.value, json_strings(member.peer_urls));
  if (member.is_learner && !member.awaits_vote)
    result += R"(,"isLearner":true)";
  if (!published.name.empty())
    result += R"(,"name":)" + json_string(published.name);
  if (!published.client_urls.empty())
    result += R"(,"clientURLs":)" + json_strings(published.client_urls);
  return result + '}';
}

std::string_view path_of_target(std::string_view target) {
  if (const auto url = split_url(target, scheme_case::any))
    target = url->rest.substr(url->authority().size());
  return target.substr(0, target.find('?'));
}

} // namespace

peer_pages::peer_pages(cluster_id cluster, member_id own,
                       std::map<member_id, configured_member> introduced)
    : cluster_(cluster), own_(own), provisional_(std::move(introduced)) {}

void peer_pages::on(const configuration_changed& changed) {
  const std::scoped_lock lock{mutex_};
  if (changed.now.contains(own_))
    provisional_ = changed.now.members;
}

void peer_pages::on(const members_applied& news) {
  const std::scoped_lock lock{mutex_};
  applied_ = news;
}

std::string peer_pages::members_json() const {
  const std::scoped_lock lock{mutex_};
  std::string list;
  for (const auto& [id, member] :
       applied_.now.contains(own_) ? applied_.now.members : provisional_) {
    const auto found = applied_.published.find(id);
    list += list.empty() ? '[' : ',';
    list += member_json(id, member,
                        found != applied_.published.end() ? found->second
                                                          : published_member{.name = member.name});
  }
  return list.empty() ? list : list + "]\n";
}

std::string peer_pages::respond(std::string_view head) const {
  const auto line = head.substr(0, head.find_first_of("\r\n"));
  std::vector<std::string> words;
  boost::algorithm::split(words, line, [](char each) { return each == ' '; });
  const auto response = [&]() -> page_response {
    if (words.size() != 3 || !words[2].starts_with("HTTP/1."))
      return {"400 Bad Request", "400 Bad Request"};
    const auto path = path_of_target(words[1]);
    if (path != "/members" && path != "/version")
      return {"404 Not Found", "404 page not found\n"};
    if (words[0] != "GET")
      return {"405 Method Not Allowed", "Method Not Allowed\n", "Allow: GET\r\n"};
    if (path == "/version")
      return {"200 OK", fmt::format(R"({{"etcdserver":"{0}","etcdcluster":"{1}","storage":"{1}"}})",
                                    etcd_version, etcd_cluster_version)};
    auto members = members_json();
    if (members.empty())
      return {"503 Service Unavailable", "this process is not a member of a cluster yet\n"};
    // A Troupe member probes for etcd with a request without header fields. If the response names a
    // cluster, it concludes that an HTTP proxy has added some.
    const bool is_probe = head.find(':', line.size()) == std::string_view::npos;
    return {"200 OK", std::move(members),
            is_probe ? "" : fmt::format("X-Etcd-Cluster-ID: {:x}\r\n", cluster_.value)};
  }();
  return response.text(!line.starts_with("HEAD "));
}

} // namespace troupe::peer
