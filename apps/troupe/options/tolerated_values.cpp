#include "apps/troupe/options/tolerated_values.hpp"

#include "apps/troupe/options/checks.hpp"

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace troupe::options {

namespace {

void replace_value(settings& given, std::string_view name, const std::string& used,
                   std::vector<notice>& notices) {
  notices.push_back({log::level::warn,
                     "replaced an unusable value",
                     {{"flag", name}, {"given", given.text(name)}, {"used", used}}});
  given.set(*find_flag(name), used);
}

void replace_retention(settings& given, std::vector<notice>& notices) {
  constexpr std::string_view name = "auto-compaction-retention";
  constexpr auto max_hours = std::numeric_limits<std::int64_t>::max() / 3'600'000'000'000;
  const bool counts_revisions = given.text("auto-compaction-mode") == "revision";
  const auto number = parse_decimal(given.text(name));
  const auto span = parse_duration(given.text(name));
  if ((span && span->count() < 0) || (!counts_revisions && number > max_hours))
    replace_value(given, name, "0", notices);
  else if (counts_revisions && span && !number) // etcd keeps one revision per nanosecond.
    replace_value(given, name, std::to_string(span->count()), notices);
}

/// As in etcd, a cost that bcrypt does not have selects the default.
void replace_bcrypt_cost(settings& given, std::vector<notice>& notices) {
  const auto cost = given.count("bcrypt-cost");
  if (cost >= 4 && cost <= 31)
    return;
  given.unset(*find_flag("bcrypt-cost"));
  notices.push_back({log::level::warn,
                     "use default bcrypt cost instead of the invalid given cost",
                     {{"default-cost", given.count("bcrypt-cost")}, {"given-cost", cost}}});
}

} // namespace

void replace_unusable_values(settings& given, std::vector<notice>& notices) {
  const auto limit = [&](std::string_view name, std::uint64_t most) {
    if (given.bytes(name) > most)
      replace_value(given, name, std::to_string(most), notices);
  };
  const auto default_if = [&](std::string_view name, bool condition) {
    if (condition)
      replace_value(given, name, std::string{find_flag(name)->preset}, notices);
  };
  if (given.integer("max-learners") <= 0 && given.text("max-learners").starts_with('-'))
    replace_value(given, "max-learners", "0", notices);
  for (const auto* name : {"max-txn-ops", "max-learners", "auth-token-ttl"})
    limit(name, std::numeric_limits<std::uint32_t>::max());
  limit("max-request-bytes", find_flag("max-request-bytes")->field.most);
  limit("self-signed-cert-validity", 1000);
  for (const auto* name : {"warning-apply-duration", "warning-unary-request-duration"})
    default_if(name, given.duration(name).count() < 0);
  default_if("metrics", given.text("metrics") != "basic" && given.text("metrics") != "extensive");
  default_if("logger", given.text("logger") == "capnslog");
  replace_retention(given, notices);
  replace_bcrypt_cost(given, notices);
}

void drop_unused_bootstrap_flags(settings& given, std::vector<notice>& notices) {
  const auto drop = [&](std::string_view name, std::string_view error) {
    notices.push_back({log::level::warn,
                       "ignoring an invalid flag that only a first start needs",
                       {{"flag", name}, {"error", error}}});
    given.unset(*find_flag(name));
  };
  if (!given.text("discovery").empty())
    drop("discovery", find_flag("discovery")->missing);
  // A member that loses its data needs the other flags again.
  if (given.boolean("auto-rejoin"))
    return;
  if (given.text("name").empty() && given.differs(*find_flag("data-dir")))
    replace_value(given, "name", "default", notices);
  try {
    founding_cluster(given);
  } catch (const option_error& error) {
    drop("initial-cluster", error.what());
  }
}

void infer_advertised_peer_urls(settings& given, std::vector<notice>& notices) {
  const auto& advertised = *find_flag("initial-advertise-peer-urls");
  const auto listener = given.urls("listen-peer-urls").front();
  if (given.differs(advertised) || listener.host != "0.0.0.0")
    return;
  for (const auto& [name, urls] : founding_cluster(given))
    if (name == given.text("name") && urls.size() == 1 && urls.front() != advertised.preset
        && urls.front().ends_with(":" + std::to_string(listener.port)))
      replace_value(given, advertised.name, urls.front(), notices);
}

} // namespace troupe::options
