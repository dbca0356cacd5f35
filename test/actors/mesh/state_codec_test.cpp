// Durable state, format 1.

#include <cmath>
#include <deque>
#include <gtest/gtest.h>
#include <troupe/mesh.hpp>
#include <unordered_map>

namespace troupe::meshes::states {
namespace {

using namespace std::literals;

template <class State>
std::string stored(const State& state, const unknown_fields& kept = {}) {
  return write_stored({}, state_type_of<State>, &state, kept);
}

template <class State>
std::string refusal_of(const std::string& value) try {
  decode_state<State>(value);
  return "it was read";
} catch (const std::runtime_error& error) {
  return error.what();
}

enum class color : std::int8_t { red = -1, green };

struct item {
  std::string name;
  std::vector<item> parts = {};
  bool operator==(const item&) const = default;
};

struct everything {
  bool flag = false;
  std::int64_t least = 0;
  std::uint64_t most = 0;
  color tint = color::green;
  float ratio = 0;
  std::optional<std::optional<int>> maybe = 7;
  std::variant<std::monostate, int, item> choice = {};
  std::map<std::string, std::set<int>> index = {{"default", {}}};
  std::unordered_map<int, std::deque<bool>> table = {};
  std::vector<bool> bits = {};
  std::array<char, 2> code = {};
  std::tuple<std::chrono::seconds, reminder::time> times = {};
  bool operator==(const everything&) const = default;
};

const everything sample{.flag = true,
                        .least = INT64_MIN,
                        .most = UINT64_MAX,
                        .tint = color::red,
                        .ratio = 0.1F,
                        .maybe = std::optional<std::optional<int>>{std::in_place},
                        .choice = item{"a\0\xff"s, {{"b"}}},
                        .index = {{"k", {23, 24, 255, 256, 65'536, -25}}},
                        .table = {{1, {true}}},
                        .bits = {true, false},
                        .code = {'\xff', 'x'},
                        .times = {5s, reminder::time{-3ms}}};

TEST(durable_format, every_kind_of_field_is_read_as_written) {
  EXPECT_EQ(decode_state<everything>(stored(sample)), sample);
  EXPECT_EQ(decode_state<everything>(stored(everything{})), everything{});
  EXPECT_TRUE(std::isnan(decode_state<double>(stored(std::nan("")))));
  EXPECT_TRUE(std::signbit(decode_state<double>(stored(-0.0))));
}

struct fixture {
  int n = 0;
  std::string s;
  double x = 0;
  std::optional<std::chrono::milliseconds> t;
  std::variant<int, bool> v;
  bool operator==(const fixture&) const = default;
};

TEST(durable_format, is_fixed) {
  const auto value = "\x83\x01\x81\x82\x41r\x19\x01\x02\xa5\x61n\x38\x63\x61s\x42hi"
                     "\x61x\xfb\x3f\xf8\0\0\0\0\0\0\x61t\x81\x83\x07\x01\x19\x03\xe8"
                     "\x61v\x82\x01\x01"s;
  const fixture state{-100, "hi", 1.5, 7ms, true};
  EXPECT_EQ(write_stored({{"r", 258}}, state_type_of<fixture>, &state, {}), value);
  EXPECT_EQ(decode_state<fixture>(value), state);
  EXPECT_EQ(refusal_of<int>("\x83\x02\x80\x01"), "it has a newer format; upgrade this process");
}

TEST(durable_format, refuses_a_value_that_is_cut_short_or_too_long) {
  struct none {};
  const auto value = stored(sample);
  for (std::size_t size = 0; size < value.size(); ++size) {
    EXPECT_NE(refusal_of<everything>(value.substr(0, size)), "it was read");
    EXPECT_NE(refusal_of<none>(value.substr(0, size)), "it was read");
  }
  EXPECT_EQ(refusal_of<everything>(value + "x"), "bytes follow the value");
}

struct first_version {
  int count = 0;
  std::vector<item> items = {};
};

struct labeled_item {
  std::string label = "none";
  std::string name;
  std::vector<labeled_item> parts;
};

struct second_version {
  std::vector<labeled_item> items;
  everything added = {.flag = true};
  std::int64_t count = 0;
};

TEST(durable_format, fields_can_be_added_reordered_and_widened) {
  const auto read = decode_state<second_version>(stored(first_version{-5, {{"a"}}}));
  EXPECT_EQ(read.count, -5);
  EXPECT_TRUE(read.added.flag);
  EXPECT_EQ(read.items.at(0).name, "a");
  EXPECT_EQ(read.items.at(0).label, "none");
}

TEST(durable_format, an_older_type_keeps_the_fields_of_a_newer_one) {
  first_version older;
  unknown_fields kept;
  read_stored(stored(second_version{{}, sample, 1}), state_type_of<first_version>, &older, kept);
  ++older.count;
  const auto newer = decode_state<second_version>(stored(older, kept));
  EXPECT_EQ(newer.count, 2);
  EXPECT_EQ(newer.added, sample);
}

struct renamed_version {
  int total = 0;
  std::vector<item> items;
};

TEST(durable_format, refuses_a_change_that_would_lose_data) {
  EXPECT_EQ(refusal_of<renamed_version>(stored(first_version{})),
            "the type lacks the stored field \"count\"; add it again");
  EXPECT_EQ(refusal_of<first_version>(stored(second_version{.items = {{}}})),
            "items: the type lacks the stored field \"label\"; add it again");
  EXPECT_EQ(refusal_of<first_version>(stored(second_version{.items = {}, .count = 1LL << 31})),
            "count: the stored number is out of range");
  EXPECT_EQ(refusal_of<unsigned>(stored(-1)), "the stored number is out of range");
  EXPECT_EQ(refusal_of<std::int8_t>(stored(-129)), "the stored number is out of range");
  EXPECT_EQ(refusal_of<float>(stored(0.1)), "the stored number does not fit a float");
  EXPECT_EQ(refusal_of<std::chrono::minutes>(stored(1s)), "it was stored in another unit");
  EXPECT_EQ(refusal_of<std::string>(stored(1)), "it was stored as another type");
}

} // namespace
} // namespace troupe::meshes::states
