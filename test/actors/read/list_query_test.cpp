// Listings of the real store, against a model that looks at every key.

#include "actors/read/read_core.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/requests/brief_source.hpp"
#include "storage/requests/list_query.hpp"
#include "test/support/hand_clock.hpp"
#include "test/support/text_message.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace troupe::read {
namespace {

using testing::ElementsAre;
using troupepb::ListEntry;
using troupepb::ListRequest;
using troupepb::ListResponse;

const std::vector<mvcc::key_range> every_key(1);

struct listed_store {
  void put(const std::string& key, const std::string& value = "v", lease_id lease = {}) {
    store.begin()->put(key, value, lease, false);
    commit();
  }

  void erase(const mvcc::key_range& range) {
    store.begin()->delete_range(range);
    commit();
  }

  void commit() {
    store.commit({{1}, {++index}});
  }

  void build_count_index() {
    while (store.refine_counts(1000)) {
    }
  }

  /// Follows the page tokens to the end.
  std::vector<ListResponse> pages(ListRequest request, const list_limits& limits = {},
                                  const std::vector<mvcc::key_range>& grants = every_key) const {
    std::vector<ListResponse> result;
    do {
      auto& page = result.emplace_back();
      EXPECT_EQ(list_keys(*store.snapshot(), auth::range_set{grants}, request, page, limits),
                errc::none);
      request.set_page_token(page.next_page_token());
    } while (!request.page_token().empty() && result.size() < 10'000);
    return result;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine, {.count = {.bucket_keys = 4, .recent_bytes = 0}}};
  std::uint64_t index = 0;
};

struct list_query_test : testing::Test, listed_store {
  /// Each page as its keys, and its folders with their counts.
  std::vector<std::string> list(const std::string& request, const list_limits& limits = {}) const {
    std::vector<std::string> result;
    for (const auto& page : pages(test::parse<ListRequest>(request), limits)) {
      auto& line = result.emplace_back();
      for (const auto& entry : page.entries())
        line += (line.empty() ? "" : " ") + entry.key()
                + (entry.folder() ? "=" + std::to_string(entry.count()) : "");
    }
    return result;
  }

  errc error_of(const std::string& request, const auth::range_set& readable) const {
    ListResponse response;
    return list_keys(*store.snapshot(), readable, test::parse<ListRequest>(request), response);
  }
};

TEST_F(list_query_test, separates_keys_from_folders_of_the_same_name) {
  for (const auto* key : {"a", "a!", "a/", "a//c", "a/b", "a0", "x::y:::z"})
    put(key);
  EXPECT_THAT(list(""), ElementsAre("a a! a/=3 a0 x::y:::z"));
  EXPECT_THAT(list("prefix: 'a/'"), ElementsAre("a/ a//=1 a/b"));
  EXPECT_THAT(list("prefix: 'a' depth: 2"), ElementsAre("a a! a/ a//=1 a/b a0"));
  EXPECT_THAT(list("prefix: 'x:' separator: '::'"), ElementsAre("x::y::=1"));
  EXPECT_THAT(list("prefix: 'b'"), ElementsAre(""));
}

TEST_F(list_query_test, ends_a_page_at_each_limit) {
  for (const auto* key : {"a/1", "a/2", "a/3", "b", "c"})
    put(key);
  EXPECT_THAT(list("limit: 3"), ElementsAre("a/=3 b c"));
  EXPECT_THAT(list("limit: 2"), ElementsAre("a/=3 b", "c"));
  EXPECT_THAT(list("", {.default_entries = 2}), ElementsAre("a/=3 b", "c"));
  EXPECT_THAT(list("limit: 4294967295", {.max_entries = 2}), ElementsAre("a/=3 b", "c"));
  EXPECT_THAT(list("", {.name_bytes = 2}), ElementsAre("a/=3", "b c"));
  EXPECT_THAT(list("", {.read_keys = 2}), ElementsAre("a/=3", "b c"));
  EXPECT_THAT(list("sizes: true", {.read_keys = 2}), ElementsAre("a/=2", "a/=1 b", "c"));
  EXPECT_THAT(list("sizes: true", {.read_bytes = 8}), ElementsAre("a/=2", "a/=1 b c"));
}

TEST_F(list_query_test, rejects_bad_revisions_and_tokens_whatever_the_permissions) {
  put("a");
  put("b");
  store.compact(3);
  commit();
  for (const auto& readable : {auth::range_set{every_key}, auth::range_set{}}) {
    EXPECT_EQ(error_of("revision: 2", readable), errc::compacted);
    EXPECT_EQ(error_of("revision: 3", readable), errc::none);
    EXPECT_EQ(error_of("revision: -1", readable), errc::none);
    EXPECT_EQ(error_of("revision: 4", readable), errc::future_revision);
    EXPECT_EQ(error_of("prefix: 'b' page_token: 'a'", readable), errc::invalid_page_token);
  }
}

TEST_F(list_query_test, counts_large_folders_without_visiting_their_keys) {
  for (int i = 0; i < 3000; ++i)
    put(std::to_string(i % 3) + "/" + std::to_string(i));
  const auto snapshot = store.snapshot();
  const brief_source brief{*snapshot, {.keys = 100}};
  ListResponse response;
  ASSERT_EQ(list_keys(brief, auth::range_set{every_key}, {}, response), errc::none);
  EXPECT_FALSE(brief.cut());
  EXPECT_EQ(response.count(), 3000);
}

TEST_F(list_query_test, a_source_that_is_cut_shows_no_further_heads) {
  for (const auto* key : {"a", "b", "c"})
    put(key);
  const auto snapshot = store.snapshot();
  const brief_source brief{*snapshot, {.keys = 2}};
  std::string shown;
  const auto show = [&](const mvcc::key_value_view& kv) {
    shown += kv.key;
    return true;
  };
  for (int pass = 0; pass < 2; ++pass)
    EXPECT_EQ(brief.visit_heads({}, brief.revision(), show), errc::none);
  EXPECT_EQ(shown, "ab");
  EXPECT_TRUE(brief.cut());
}

TEST_F(list_query_test, runs_on_the_reader_of_long_reads) {
  read_core core{store, engine, {}};
  const test::hand_clock time{std::chrono::hours{1}};
  const read_batch batch{.calls = {{.method = rpc_method::keys_list}}};
  std::size_t answers = 0;
  const auto count = [&](std::vector<rpc_answer>&& sent) { answers += sent.size(); };
  core.on(batch, time, count);
  EXPECT_EQ(answers, 1U);
  core.leave_long_reads({.keys = 1000});
  core.on(batch, time, count);
  EXPECT_EQ(answers, 1U);
  EXPECT_EQ(core.take_long().size(), 1U);
}

TEST_F(list_query_test, does_not_wait_in_the_queue_of_short_reads) {
  const test::hand_clock time{std::chrono::hours{1}};
  read_core core{store, engine, {}};
  core.run_in_slices({});
  core.leave_long_reads({.keys = 1000});
  core.on(read_batch{.calls = {{.method = rpc_method::keys_list}}}, time,
          [](std::vector<rpc_answer>&& sent) { EXPECT_TRUE(sent.empty()); });
  EXPECT_FALSE(core.has_queued_reads());
  EXPECT_EQ(core.take_long().size(), 1U);
}

using model_keys = std::map<std::string, mvcc::key_value>;

bool is_granted(const std::vector<mvcc::key_range>& grants, const std::string& key) {
  return std::ranges::any_of(grants, [&](const auto& range) { return range.contains(key); });
}

/// The whole listing as one page without a header.
ListResponse model_listing(const model_keys& keys, const ListRequest& request,
                           const std::vector<mvcc::key_range>& grants) {
  const auto separator = request.separator().empty() ? "/" : request.separator();
  std::map<std::string, ListEntry> entries;
  ListResponse result;
  for (const auto& [key, kv] : keys) {
    if (!key.starts_with(request.prefix()) || !is_granted(grants, key))
      continue;
    auto end = request.prefix().size();
    for (auto left = std::max(request.depth(), 1U); left > 0 && end != key.npos; --left)
      if (end = key.find(separator, end); end != key.npos)
        end += separator.size();
    auto& entry = entries[key.substr(0, end)];
    entry.set_key(key.substr(0, end));
    entry.set_folder(end != key.npos);
    entry.set_count(entry.count() + 1);
    if (request.sizes())
      entry.set_size(entry.size() + std::ssize(key) + std::ssize(kv.value));
    if (!entry.folder()) {
      entry.set_create_revision(kv.create_revision);
      entry.set_mod_revision(kv.mod_revision);
      entry.set_version(kv.version);
      entry.set_lease(kv.lease.value);
      entry.set_value_size(std::ssize(kv.value));
    }
    result.set_count(result.count() + 1);
  }
  for (const auto& [name, entry] : entries)
    *result.add_entries() = entry;
  return result;
}

ListResponse join_pages(const std::vector<ListResponse>& pages, bool sizes) {
  ListResponse result;
  for (const auto& page : pages) {
    result.set_count(result.count() + page.count());
    for (const auto& entry : page.entries()) {
      auto* last = result.entries().empty() ? nullptr : &*result.mutable_entries()->rbegin();
      if (sizes && last != nullptr && last->key() == entry.key()) {
        last->set_count(last->count() + entry.count());
        last->set_size(last->size() + entry.size());
      } else {
        *result.add_entries() = entry;
      }
    }
  }
  return result;
}

std::string text_without_headers(std::vector<ListResponse> pages) {
  std::string result;
  for (auto& page : pages) {
    page.clear_header();
    result += page.ShortDebugString() + "\n";
  }
  return result;
}

/// Draws from few bytes, so that keys, prefixes, separators and grants often meet.
class random_listing : public testing::TestWithParam<unsigned> {
protected:
  unsigned below(std::size_t bound) {
    return static_cast<unsigned>(random_() % bound);
  }

  std::string bytes(unsigned least, unsigned most) {
    constexpr std::string_view alphabet{"\0//0a\xff", 6};
    std::string result(least + below(most - least + 1), ' ');
    for (auto& byte : result)
      byte = alphabet[below(alphabet.size())];
    return result;
  }

  std::vector<mvcc::key_range> grants() {
    std::vector<mvcc::key_range> result(below(8));
    for (auto& range : result) {
      const auto key = bytes(1, 3);
      range = mvcc::key_range::of(key, bytes(0, 3));
    }
    return result;
  }

  ListRequest request() {
    ListRequest result;
    result.set_prefix(bytes(0, 2));
    result.set_separator(below(2) == 0 ? "" : bytes(1, 2));
    result.set_limit(below(8));
    result.set_depth(below(2) * below(4));
    result.set_sizes(below(3) == 0);
    return result;
  }

private:
  std::mt19937 random_{GetParam()};
};

TEST_P(random_listing, equals_the_model_at_any_revision_and_with_any_permissions) {
  listed_store real;
  // A store that never had a key outside `restricted`, and the same revisions.
  listed_store censored;
  const auto restricted = grants();
  const mvcc::key_range filler = mvcc::key_range::of("filler", "");
  std::map<std::int64_t, model_keys> history;
  model_keys keys;
  for (int step = 0; step < 800; ++step) {
    auto key = bytes(1, 5);
    const auto revision = real.store.revision() + 1;
    const bool erases = keys.contains(key) && below(2) == 0;
    const bool readable = is_granted(restricted, key);
    if (erases) {
      keys.erase(key);
      real.erase(mvcc::key_range::of(key, ""));
    } else {
      auto& kv = keys.try_emplace(key, mvcc::key_value{.create_revision = revision}).first->second;
      kv = {key, bytes(0, 9), kv.create_revision, revision, kv.version + 1, lease_id{below(3)}};
      real.put(key, kv.value, kv.lease);
    }
    if (!readable) {
      auto txn = censored.store.begin();
      txn->put(filler.begin, "", {}, false);
      txn->delete_range(filler);
      txn.reset();
      censored.commit();
    } else if (erases) {
      censored.erase(mvcc::key_range::of(key, ""));
    } else {
      censored.put(key, keys.at(key).value, keys.at(key).lease);
    }
    if (step % 100 == 99)
      history[revision] = keys;
    // Odd seeds count without an index, as do the revisions before the index's recent changes.
    if (GetParam() % 2 == 0)
      real.build_count_index();
  }
  for (int round = 0; round < 60; ++round) {
    auto wanted = request();
    const auto& [revision, expected] = *std::next(history.begin(), below(history.size()));
    wanted.set_revision(revision);
    const list_limits limits{.read_keys = 1 + below(2) * 1000 + below(30),
                             .walked_keys = 1 + below(3)};
    SCOPED_TRACE(wanted.ShortDebugString());
    for (const auto& granted : {every_key, grants(), restricted}) {
      const auto pages = real.pages(wanted, limits, granted);
      ASSERT_EQ(join_pages(pages, wanted.sizes()).ShortDebugString(),
                model_listing(expected, wanted, granted).ShortDebugString());
      ASSERT_TRUE(pages.size() == 1 || !pages.back().entries().empty());
    }
    // Hidden keys show neither in the page tokens nor in where the pages end.
    ASSERT_EQ(text_without_headers(real.pages(wanted, limits, restricted)),
              text_without_headers(censored.pages(wanted, limits)));
  }
}

INSTANTIATE_TEST_SUITE_P(seeds, random_listing, testing::Range(0U, 16U));

} // namespace
} // namespace troupe::read
