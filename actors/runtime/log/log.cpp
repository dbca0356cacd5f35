#include "actors/runtime/log/log.hpp"

#include "actors/runtime/log/file_output.hpp"
#include "actors/runtime/log/line_queue.hpp"
#include "actors/runtime/log/log_sink.hpp"
#include "actors/runtime/log/output_sink.hpp"
#include "actors/runtime/log/repeat_limiter.hpp"
#include "actors/runtime/log/thread_mute.hpp"
#include "actors/runtime/log/unlimited_log.hpp"
#include "actors/runtime/text/rfc3339.hpp"

#include <atomic>
#include <boost/algorithm/string/predicate.hpp>
#include <cstdlib>
#include <fmt/format.h>
#include <mutex>
#include <nlohmann/json.hpp>

namespace troupe::log {

namespace {

using json = nlohmann::json;

constexpr auto level_names =
  std::to_array<std::string_view>({"debug", "info", "warn", "error", "panic", "fatal"});

constexpr std::chrono::seconds flush_timeout{2};

/// Text as a JSON string, quotes included.
std::string json_text(std::string_view text) {
  return json(text).dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string to_json(const value& x) {
  return std::visit(
    [](const auto& content) {
      if constexpr (std::same_as<std::decay_t<decltype(content)>, std::chrono::nanoseconds>)
        return json_text(show(content));
      else
        return json(content).dump(-1, ' ', false, json::error_handler_t::replace);
    },
    x);
}

std::string members(const std::vector<field>& with) {
  std::string result;
  for (const auto& one : with) {
    if (!result.empty())
      result += ',';
    result += json_text(one.name) + ':' + to_json(one.content);
  }
  return result;
}

/// "node/log.cpp:12": the directory tells files of one name apart.
std::string caller(const place& from) {
  std::string_view path = from.file_name();
  auto slash = path.rfind('/');
  if (slash != path.npos && slash > 0)
    slash = path.rfind('/', slash - 1);
  if (slash != path.npos)
    path.remove_prefix(slash + 1);
  return fmt::format("{}:{}", path, from.line());
}

/// "2006-01-02T15:04:05.000000Z", always UTC.
std::string time_stamp() {
  using namespace std::chrono;
  auto now = time_point_cast<microseconds>(system_clock::now());
  auto second = floor<seconds>(now);
  auto text = rfc3339(second.time_since_epoch().count());
  return text.insert(text.size() - 1, fmt::format(".{:06}", (now - second).count()));
}

enum class line_layout : std::uint8_t { json, console, unformatted };

line make_line(line_layout layout, std::string_view time, level at, std::string_view message,
               const std::vector<field>& with, const place& from) {
  if (layout == line_layout::unformatted) {
    line result{at, std::string{message}};
    for (const auto& one : with)
      result.fields.emplace_back(one.name, to_text(one.content));
    return result;
  }
  auto name = level_names[static_cast<std::size_t>(at)];
  auto extra = members(with);
  if (layout == line_layout::console)
    return {at, fmt::format("{}  {:<5}  {}{}{}{}", time, name, message, extra.empty() ? "" : "  {",
                            extra, extra.empty() ? "" : "}")};
  return {at, fmt::format(R"({{"level":"{}","ts":"{}","caller":{},"msg":{}{}{}}})", name, time,
                          json_text(caller(from)), json_text(message), extra.empty() ? "" : ",",
                          extra)};
}

struct outputs {
  std::vector<std::pair<line_layout, std::unique_ptr<line_queue>>> queues;
  std::atomic<level> least = level::info;
  std::mutex repeats_mutex;
  repeat_limiter repeats;

  void add(line_layout layout, sink to) {
    line_queue::drop_report report;
    if (least <= level::error)
      report = [layout](std::uint64_t dropped) {
        return make_line(layout, time_stamp(), level::error,
                         "dropped log lines: the output was blocked or failed",
                         {{"dropped-lines", dropped}}, place::current());
      };
    const bool calls_host = layout == line_layout::unformatted;
    queues.emplace_back(
      layout, std::make_unique<line_queue>(std::move(to), std::move(report), !calls_host));
  }

  void write(level at, std::string_view message, const std::vector<field>& with, const place& from,
             bool is_audit = false) {
    // The reason for an exit stays the last line while the outputs are flushed.
    if (at == level::fatal)
      least = at;
    const auto time = time_stamp();
    for (const auto& [layout, queue] : queues) {
      auto next = make_line(layout, time, at, message, with, from);
      next.is_audit = is_audit;
      queue->push(std::move(next));
    }
  }

  void flush() const {
    const auto deadline = std::chrono::steady_clock::now() + flush_timeout;
    for (const auto& [layout, queue] : queues)
      queue->flush(deadline);
  }
};

std::shared_ptr<outputs> open_outputs(const settings& wanted, const file_opener& open_file = {}) {
  auto result = std::make_shared<outputs>();
  result->least = wanted.least;
  for (const auto& name : wanted.outputs) {
    bool for_people =
      wanted.shape == format::console || (wanted.shape == format::automatic && is_terminal(name));
    result->add(for_people ? line_layout::console : line_layout::json,
                open_sink(name, for_people, open_file));
  }
  return result;
}

/// Never destroyed: a node with static storage duration logs while the process exits.
std::atomic<std::shared_ptr<outputs>>& current() {
  static auto& instance = *new std::atomic<std::shared_ptr<outputs>>{open_outputs({})};
  [[maybe_unused]] static const int registered = std::atexit(flush);
  return instance;
}

thread_local unsigned thread_mutes = 0;

/// `count` units of 10^digits as a decimal number without trailing zeros.
std::string decimal(std::uint64_t count, int digits) {
  std::uint64_t unit = 1;
  for (int i = 0; i < digits; ++i)
    unit *= 10;
  auto result = std::to_string(count / unit);
  if (count % unit != 0) {
    auto rest = fmt::format("{:0{}}", count % unit, digits);
    rest.erase(rest.find_last_not_of('0') + 1);
    result += '.' + rest;
  }
  return result;
}

} // namespace

std::optional<level> parse_level(std::string_view name) {
  for (std::size_t i = 0; i < level_names.size(); ++i)
    if (boost::algorithm::iequals(level_names[i], name))
      return static_cast<level>(i);
  return std::nullopt;
}

void configure(const settings& wanted) {
  configure(wanted, {});
}

void configure(const settings& wanted, const file_opener& open_file) {
  current().exchange(open_outputs(wanted, open_file))->flush();
}

void configure_sink(level least, sink to) {
  auto result = std::make_shared<outputs>();
  result->least = least;
  result->add(line_layout::unformatted, std::move(to));
  current().exchange(std::move(result))->flush();
}

std::string to_text(const value& x) {
  if (const auto* text = std::get_if<std::string>(&x))
    return *text;
  if (const auto* span = std::get_if<std::chrono::nanoseconds>(&x))
    return show(*span);
  return to_json(x);
}

thread_mute::thread_mute() {
  ++thread_mutes;
}

thread_mute::~thread_mute() {
  --thread_mutes;
}

bool enabled(level at) {
  return thread_mutes == 0 && at >= current().load()->least.load();
}

void write_unlimited(level at, std::string_view message, const std::vector<field>& with,
                     place from) {
  const auto to = current().load();
  if (thread_mutes == 0 && at >= to->least)
    to->write(at, message, with, from, true);
}

void write(level at, std::string_view message, std::vector<field> with, place from) {
  auto to = current().load();
  if (thread_mutes > 0 || at < to->least)
    return;
  if (to->least > level::debug) {
    const std::scoped_lock lock{to->repeats_mutex};
    const auto dropped = to->repeats.admit(message, std::chrono::steady_clock::now());
    if (!dropped)
      return;
    if (*dropped > 0)
      with.emplace_back("suppressed-repeats", *dropped);
  }
  to->write(at, message, with, from);
}

std::string show(std::chrono::nanoseconds span) {
  if (span.count() < 0)
    return "-" + show(-span);
  auto total = static_cast<std::uint64_t>(span.count());
  if (total == 0)
    return "0s";
  if (total < 1'000)
    return decimal(total, 0) + "ns";
  if (total < 1'000'000)
    return decimal(total, 3) + "µs";
  if (total < 1'000'000'000)
    return decimal(total, 6) + "ms";
  constexpr std::uint64_t minute = 60'000'000'000;
  std::string result;
  if (total >= 60 * minute)
    result += std::to_string(total / (60 * minute)) + "h";
  if (total >= minute)
    result += std::to_string(total / minute % 60) + "m";
  return result + decimal(total % minute, 9) + "s";
}

void flush() {
  current().load()->flush();
}

} // namespace troupe::log
