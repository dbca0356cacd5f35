#include "apps/troupe/options/checks.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/predicate.hpp>
#include <map>
#include <ranges>
#include <set>

namespace troupe::options {

namespace {

[[noreturn]] void refuse(const std::string& text) {
  throw option_error(1, text);
}

std::string in_quotes(std::string_view text) {
  return '"' + std::string{text} + '"';
}

/// Another text could never be what a browser sends.
void check_origins(const settings& given) {
  for (const auto& origin : given.list("cors"))
    if (origin != "*" && !boost::istarts_with(origin, "http://")
        && !boost::istarts_with(origin, "https://") && !parse_urls(origin).problem.empty())
      refuse("--cors " + origin + ": an origin is \"*\" or has the form http://host:port");
}

void check_bindable(const url& one) {
  if (!one.is_unix() && one.host != "localhost" && !is_ip_literal(one.host))
    refuse("expected IP in URL for binding (" + one.to_string() + ")");
}

/// This port has no TLS, so it is for this machine only.
void check_subscription_urls(const settings& given) {
  for (const auto& one : given.urls("listen-subscription-urls")) {
    if (one.scheme != "http")
      refuse("--listen-subscription-urls " + one.to_string() + ": the scheme must be http");
    if (one.host != "localhost" && !is_loopback(one.host))
      refuse("--listen-subscription-urls " + one.to_string()
             + ": only loopback addresses are allowed, because this port has no TLS");
  }
}

void check_http_urls(const settings& given) {
  for (const auto& http : given.urls("listen-client-http-urls"))
    for (const auto& grpc : given.urls("listen-client-urls"))
      if (http.host == grpc.host && http.port == grpc.port && (http.port != 0 || http.is_unix()))
        refuse(
          "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url "
          + http.to_string());
}

std::multiset<std::string> ports_of(const std::vector<std::string>& urls) {
  std::multiset<std::string> result;
  for (const auto& one : urls)
    result.insert(one.substr(one.rfind(':') + 1));
  return result;
}

void check_advertised(const settings& given, std::string_view flag_name, std::string_view form) {
  auto urls = given.urls(flag_name);
  for (const auto& one : urls)
    if (one.host.empty())
      refuse("--" + std::string{flag_name} + " " + in_quotes(boost::join(url_texts(urls), ","))
             + " must be " + std::string{form} + " (unexpected empty host (" + one.to_string()
             + "))");
}

void check_one_of(const settings& given, std::string_view flag_name,
                  const std::vector<std::string_view>& allowed, std::string_view complaint) {
  auto text = given.text(flag_name);
  if (std::ranges::find(allowed, text) != allowed.end())
    return;
  std::string choices;
  for (auto one : allowed)
    choices += (choices.empty() ? "" : " or ") + in_quotes(one);
  refuse(std::string{complaint} + " " + in_quotes(text) + "; --" + std::string{flag_name}
         + " must be " + choices);
}

void check_retention(const settings& given) {
  auto text = given.text("auto-compaction-retention");
  auto number = parse_decimal(text);
  auto span = parse_duration(text);
  if (!number && !span)
    refuse("error parsing CompactionRetention: time: invalid duration " + in_quotes(text));
  if (number && *number < 0)
    refuse("--auto-compaction-retention must not be negative (set to " + text + ")");
}

void check_durations(const settings& given, problem_list& problems) {
  problems.check({"compact-hash-check-time"}, [&] {
    if (given.duration("compact-hash-check-time").count() <= 0)
      refuse("--compact-hash-check-time must be >0 (set to "
             + log::show(given.duration("compact-hash-check-time")) + ")");
  });
}

} // namespace

void check_nothing_missing(const settings& given, problem_list& problems) {
  const auto flags = given.flags();
  for (const auto* which : std::views::values(flags))
    if (which->treated == treatment::refused && given.differs(*which))
      problems.check({which->name}, [&] {
        refuse("--" + std::string{which->name} + ": " + std::string{which->missing});
      });
}

void check_urls(const settings& given, problem_list& problems) {
  for (std::string_view flag_name :
       {"listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"})
    problems.check({flag_name},
                   [&] { std::ranges::for_each(given.urls(flag_name), check_bindable); });
  problems.check({"listen-client-http-urls", "listen-client-urls"},
                 [&] { check_http_urls(given); });
  problems.check({"listen-subscription-urls"}, [&] { check_subscription_urls(given); });
  problems.check({"initial-advertise-peer-urls"},
                 [&] { check_advertised(given, "initial-advertise-peer-urls", "\"host:port\""); });
  problems.check({"advertise-client-urls"}, [&] {
    check_advertised(given, "advertise-client-urls",
                     "in the format \"host:port\", \"unix:/path/to/socket\" or "
                     "\"unixs:/path/to/socket\"");
  });
}

void check_timing(const settings& given) {
  auto heartbeat = given.count("heartbeat-interval");
  auto election = given.count("election-timeout");
  auto ms = [](std::uint64_t count) { return std::to_string(count) + "ms"; };
  if (heartbeat == 0)
    refuse("--heartbeat-interval must be >0 (set to 0ms)");
  if (election == 0)
    refuse("--election-timeout must be >0 (set to 0ms)");
  if (heartbeat > election / 5)
    refuse("--election-timeout[" + ms(election) + "] should be at least as 5 times as "
           + "--heartbeat-interval[" + ms(heartbeat) + "]");
  constexpr std::uint64_t longest = 50'000;
  if (election > longest)
    refuse("--election-timeout[" + ms(election) + "] is too long, and should be set less than "
           + ms(longest));
}

std::vector<founding_member> founding_cluster(const settings& given) {
  std::map<std::string, std::vector<std::string>> urls_of;
  if (!given.is_set("initial-cluster"))
    urls_of[given.text("name")] = url_texts(given.urls("initial-advertise-peer-urls"));
  else
    for (const auto& part : given.list("initial-cluster")) {
      auto equals = part.find('=');
      auto name = part.substr(0, equals);
      if (equals == part.npos || equals + 1 == part.size())
        refuse("empty URL given for " + in_quotes(name));
      auto urls = parse_urls(part.substr(equals + 1));
      if (!urls.problem.empty())
        refuse(urls.problem);
      urls_of[name].push_back(urls.urls.front().to_string());
    }
  std::vector<founding_member> result;
  for (auto& [name, urls] : urls_of) {
    std::ranges::sort(urls);
    result.push_back({name, std::move(urls)});
  }
  return result;
}

void check_cluster(const settings& given) {
  check_one_of(given, "initial-cluster-state", {"new", "existing"}, "unexpected clusterState");
}

void check_founding(const settings& given) {
  auto name = given.text("name");
  auto advertised = url_texts(given.urls("initial-advertise-peer-urls"));
  std::set<std::string> seen;
  const founding_member* self = nullptr;
  auto members = founding_cluster(given);
  for (const auto& member : members) {
    if (member.name == name)
      self = &member;
    for (const auto& one : member.peer_urls)
      if (!seen.insert(one).second)
        refuse("initial cluster " + given.text("initial-cluster") + " has duplicate url " + one);
  }
  if (!self)
    refuse("couldn't find local name " + in_quotes(name) + " in the initial cluster configuration");
  // Host names are resolved later (verify_advertised_urls). As in etcd, a joining member may
  // advertise other URLs than it was added with.
  const bool joins = given.text("initial-cluster-state") == "existing";
  const bool takes_anothers_url = std::ranges::any_of(advertised, [&](const auto& one) {
    return seen.contains(one) && std::ranges::count(self->peer_urls, one) == 0;
  });
  if (takes_anothers_url || (!joins && ports_of(self->peer_urls) != ports_of(advertised)))
    refuse("--initial-cluster has " + boost::join(self->peer_urls, ",")
           + " but --initial-advertise-peer-urls is " + boost::join(advertised, ","));
}

void check_ranges(const settings& given, problem_list& problems) {
  for (const auto* which : given.known().all)
    if (is_unsigned(which->kind))
      problems.check({which->name}, [&] {
        const auto value = given.bytes(which->name);
        const auto& valid = which->field;
        if (value < valid.least || value > valid.most)
          refuse("--" + std::string{which->name} + " must be between " + std::to_string(valid.least)
                 + " and " + std::to_string(valid.most) + " (set to " + std::to_string(value)
                 + ")");
      });
}

void check_values(const settings& given, problem_list& problems) {
  const auto one_of = [&](std::string_view flag_name, const std::vector<std::string_view>& allowed,
                          std::string_view complaint) {
    problems.check({flag_name}, [&] { check_one_of(given, flag_name, allowed, complaint); });
  };
  problems.check({"cors"}, [&] { check_origins(given); });
  one_of("logger", {"zap"}, "unknown logger option");
  one_of("log-format", {"", "json", "console"}, "unknown log format");
  one_of("snapshot-format", {"troupe", "etcd"}, "unknown snapshot format");
  one_of("record-authors", {"on", "no-addresses", "off", "true", "false"}, "unknown value");
  one_of("console", {"loopback", "on", "off", "true", "false"}, "unknown console mode");
  problems.check({"console", "enable-grpc-gateway"}, [&] {
    const auto& mode = given.text("console");
    if ((mode == "on" || mode == "true") && !given.boolean("enable-grpc-gateway"))
      refuse("--console=on needs --enable-grpc-gateway");
  });
  one_of("auto-compaction-mode", {"periodic", "revision"}, "unknown auto-compaction-mode");
  check_ranges(given, problems);
  problems.check({"memory-budget-bytes"}, [&] {
    if (given.bytes("memory-budget-bytes") < memory_plan::min_member_budget)
      refuse("--memory-budget-bytes must be at least 64M (set to "
             + given.text("memory-budget-bytes") + ")");
  });
  problems.check({"auto-compaction-retention"}, [&] { check_retention(given); });
  check_durations(given, problems);
}

void check_name(const settings& given) {
  if (given.text("name").empty())
    refuse("--name must not be empty");
}

} // namespace troupe::options
