#include "storage/engine/engine.hpp"

#include "messages/feature_level.hpp"

#include <charconv>
#include <string>

namespace troupe::storage {

namespace {

bool holds_anything(const read_view& view) {
  bool any = false;
  const auto note = [&](std::string_view, std::string_view) {
    any = true;
    return false;
  };
  view.visit_versions({}, std::nullopt, INT64_MAX, note);
  for (auto where :
       {family::events, family::lease, family::auth, family::member, family::meta, family::v2})
    view.visit(where, {}, std::nullopt, note);
  return any;
}

/// The positive decimal number under `key` in `meta`; 0 if the key is absent.
std::uint32_t read_number(const read_view& view, std::string_view key) {
  std::string text;
  if (!view.get(family::meta, key, text))
    return 0;
  std::uint32_t number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || rest != text.data() + text.size() || number == 0)
    throw storage_error{errc::data_damaged, "the database is corrupt: its " + std::string{key}
                                              + " record is not a valid number"};
  return number;
}

void stamp(engine& store, std::uint64_t format) {
  auto batch = store.make_batch();
  batch->put(family::meta, format_key, std::to_string(format));
  store.write(*batch);
  store.flush();
}

} // namespace

std::string_view name(family which) {
  switch (which) {
  case family::data:
    return "data";
  case family::events:
    return "events";
  case family::lease:
    return "lease";
  case family::auth:
    return "auth";
  case family::member:
    return "member";
  case family::meta:
    return "meta";
  case family::v2:
    return "v2";
  }
  return "unknown";
}

read_view::found read_view::visit_known(std::span<const std::string_view> keys, std::int64_t at,
                                        bool, const shower& show) const {
  std::string value;
  for (const auto key : keys)
    if (const auto result = get_version(key, at, value); result != found::yes || !show(key, value))
      return result;
  return found::yes;
}

std::optional<std::string> read_view::seek(family where, std::string_view begin,
                                           std::string_view end) const {
  std::optional<std::string> first;
  visit(where, begin, end, [&](std::string_view key, std::string_view) {
    first = key;
    return false;
  });
  return first;
}

std::string format_at(std::uint32_t feature_level) {
  return std::to_string(feature_level < separate_values_feature_level ? leveled_store_format
                                                                      : separate_values_format);
}

std::uint32_t read_feature_level(const read_view& view) {
  return read_number(view, feature_level_key);
}

bool has_one_timestamp_per_revision(const read_view& view) {
  const auto format = read_number(view, format_key);
  return format == 1 || format == 2 || read_number(view, timestamps_key) == 1;
}

void check_feature_level(std::uint32_t level, const std::string& subject) {
  if (level > supported_feature_level)
    throw storage_error{errc::data_newer, subject + " needs cluster feature level "
                                            + std::to_string(level)
                                            + ", but this release supports levels up to "
                                            + std::to_string(supported_feature_level)
                                            + "; use a newer release of Troupe"};
}

void check_format(engine& store) {
  const auto format = read_number(store.latest(), format_key);
  if (format == 0) {
    if (holds_anything(store.latest()))
      throw storage_error{errc::data_foreign,
                          "the database has content but no format number, so Troupe did not "
                          "write it; use another --data-dir"};
    stamp(store, store_format);
    return;
  }
  if (format > separate_values_format)
    throw storage_error{errc::data_newer, "the database has format " + std::to_string(format)
                                            + ", but this release supports formats up to "
                                            + std::to_string(separate_values_format)
                                            + "; use a newer release of Troupe"};
  check_feature_level(read_feature_level(store.latest()), "the database");
  if (format == 1)
    stamp(store, 2);
}

} // namespace troupe::storage
