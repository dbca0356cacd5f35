// Sections 2 to 5 of etcd's API: what is refused by looking at the request alone.

#include "storage/requests/kv_checks.hpp"
#include "test/support/text_message.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <string>

namespace troupe::service {
namespace {

using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;
using test::parse;

template <class Request>
errc check_text(const std::string& text) {
  return check(parse<Request>(text));
}

errc check_txn(const std::string& text) {
  return check_text<TxnRequest>(text);
}

errc check_stream_text(const std::string& text) {
  return check_stream(parse<RangeRequest>(text));
}

std::string repeat(int times, const std::string& text) {
  std::string all;
  for (int i = 0; i < times; ++i)
    all += text;
  return all;
}

std::string put_op(const std::string& key) {
  return R"(success { request_put { key: ")" + key + R"(" } })";
}

std::string delete_op(const std::string& key, const std::string& end = "") {
  return R"(success { request_delete_range { key: ")" + key + R"(" range_end: ")" + end
         + R"(" } })";
}

std::string nested_op(const std::string& text) {
  return "success { request_txn { " + text + " } }";
}

std::string otherwise(std::string text) {
  for (std::size_t at = 0; (at = text.find("success {", at)) != std::string::npos;)
    text.replace(at, 7, "failure");
  return text;
}

// ---- Range

TEST(range_check, a_key_is_needed) {
  EXPECT_EQ(check_text<RangeRequest>(""), errc::empty_key);
  EXPECT_EQ(check_text<RangeRequest>(R"(range_end: "b")"), errc::empty_key);
  EXPECT_EQ(check_text<RangeRequest>(R"(key: "a")"), errc::none);
  EXPECT_EQ(check_text<RangeRequest>(R"(key: "\000")"), errc::none);
}

TEST(range_check, unknown_sort_numbers_are_refused) {
  auto request = parse<RangeRequest>(R"(key: "a" sort_order: DESCEND sort_target: VALUE)");
  EXPECT_EQ(check(request), errc::none);
  request.set_sort_order(static_cast<RangeRequest::SortOrder>(3));
  EXPECT_EQ(check(request), errc::invalid_sort_option);
  request.set_sort_order(RangeRequest::NONE);
  request.set_sort_target(static_cast<RangeRequest::SortTarget>(-1));
  EXPECT_EQ(check(request), errc::invalid_sort_option);
  request.clear_key();
  EXPECT_EQ(check(request), errc::empty_key) << "the key comes first";
}

TEST(range_check, a_stream_gives_ascending_keys_only) {
  EXPECT_EQ(check_stream_text(R"(key: "a")"), errc::none);
  EXPECT_EQ(check_stream_text(R"(key: "a" sort_order: ASCEND)"), errc::none);
  for (const std::string target : {"VERSION", "CREATE", "MOD", "VALUE"})
    EXPECT_EQ(check_stream_text(R"(key: "a" sort_target: )" + target), errc::range_stream_sort);
  EXPECT_EQ(check_stream_text(R"(key: "a" sort_order: DESCEND)"), errc::range_stream_sort);
  EXPECT_EQ(check_stream_text(R"(key: "a" sort_order: ASCEND sort_target: MOD)"),
            errc::range_stream_sort);
  EXPECT_EQ(check_stream_text(R"(sort_order: DESCEND)"), errc::empty_key);
}

TEST(range_check, a_stream_has_no_revision_bounds) {
  for (const auto* bound :
       {"min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"}) {
    EXPECT_EQ(check_stream_text(R"(key: "a" )" + std::string{bound} + ": 1"),
              errc::range_stream_filter);
  }
  EXPECT_EQ(check_stream_text(R"(key: "a" sort_order: DESCEND min_mod_revision: 1)"),
            errc::range_stream_sort);
}

// ---- Put, DeleteRange

TEST(put_check, a_key_is_needed) {
  EXPECT_EQ(check_text<PutRequest>(R"(value: "v")"), errc::empty_key);
  EXPECT_EQ(check_text<PutRequest>(R"(key: "k")"), errc::none);
}

TEST(put_check, what_is_kept_must_not_be_given) {
  EXPECT_EQ(check_text<PutRequest>(R"(key: "k" value: "v" ignore_value: true)"),
            errc::value_provided);
  EXPECT_EQ(check_text<PutRequest>(R"(key: "k" ignore_value: true)"), errc::none);
  EXPECT_EQ(check_text<PutRequest>(R"(key: "k" lease: 1 ignore_lease: true)"),
            errc::lease_provided);
  EXPECT_EQ(check_text<PutRequest>(R"(key: "k" lease: 1 ignore_value: true)"), errc::none);
  EXPECT_EQ(
    check_text<PutRequest>(R"(key: "k" value: "v" lease: 1 ignore_value: true ignore_lease: true)"),
    errc::value_provided);
}

TEST(delete_range_check, a_key_is_needed) {
  EXPECT_EQ(check_text<DeleteRangeRequest>(R"(range_end: "b")"), errc::empty_key);
  EXPECT_EQ(check_text<DeleteRangeRequest>(R"(key: "a" range_end: "A")"), errc::none);
}

// ---- Txn: operations

TEST(txn_check, nothing_at_all_is_fine) {
  EXPECT_EQ(check_txn(""), errc::none);
}

TEST(txn_check, each_list_holds_at_most_128) {
  const std::string range = R"(success { request_range { key: "a" } } )";
  const std::string compare = R"(compare { key: "a" } )";
  for (const auto& element : {range, otherwise(range), compare}) {
    EXPECT_EQ(check_txn(repeat(128, element)), errc::none) << element;
    EXPECT_EQ(check_txn(repeat(129, element)), errc::too_many_ops) << element;
  }
  EXPECT_EQ(check_txn(repeat(128, range) + repeat(128, otherwise(range)) + repeat(128, compare)),
            errc::none);
  EXPECT_EQ(check(parse<TxnRequest>(repeat(3, range)), {2}), errc::too_many_ops);
}

TEST(txn_check, a_nested_transaction_gets_what_is_left) {
  const std::string range = R"(success { request_range { key: "a" } } )";
  auto with_nested = [&](int outside, int inside) {
    return check_txn(nested_op(repeat(inside, range)) + repeat(outside - 1, range));
  };
  EXPECT_EQ(with_nested(28, 100), errc::none);
  EXPECT_EQ(with_nested(29, 100), errc::too_many_ops);
  EXPECT_EQ(with_nested(128, 0), errc::none) << "an empty one fits always";
  // The longest list counts, here the compares.
  EXPECT_EQ(check_txn(repeat(100, R"(compare { key: "a" })") + nested_op(repeat(29, range))),
            errc::too_many_ops);
}

TEST(txn_check, too_many_operations_come_before_what_is_wrong_with_them) {
  EXPECT_EQ(check_txn(repeat(129, "success { request_put { } }")), errc::too_many_ops);
}

TEST(txn_check, an_empty_operation_is_a_missing_key) {
  EXPECT_EQ(check_txn("success { }"), errc::key_not_found);
  EXPECT_EQ(check_txn("failure { }"), errc::key_not_found);
  EXPECT_EQ(check_txn(nested_op("success { }")), errc::key_not_found);
}

TEST(txn_check, a_compare_needs_a_key) {
  EXPECT_EQ(check_txn("compare { }"), errc::empty_key);
  EXPECT_EQ(check_txn(R"(compare { range_end: "b" } success { })"), errc::empty_key);
  EXPECT_EQ(check_txn(nested_op("compare { }")), errc::empty_key);
}

TEST(txn_check, each_operation_is_checked_in_both_branches) {
  const std::vector<std::pair<std::string, errc>> wrong{
    {"request_range { }", errc::empty_key},
    {"request_put { }", errc::empty_key},
    {"request_delete_range { }", errc::empty_key},
    {R"(request_put { key: "a" value: "v" ignore_value: true })", errc::value_provided},
    {R"(request_put { key: "a" lease: 7 ignore_lease: true })", errc::lease_provided},
  };
  for (const auto& [op, error] : wrong) {
    EXPECT_EQ(check_txn("success { " + op + " }"), error);
    EXPECT_EQ(check_txn("failure { " + op + " }"), error);
    EXPECT_EQ(check_txn(nested_op("failure { " + op + " }")), error);
  }
  TxnRequest sorted;
  auto* range = sorted.add_failure()->mutable_request_range();
  range->set_key("a");
  range->set_sort_target(static_cast<RangeRequest::SortTarget>(9));
  EXPECT_EQ(check(sorted), errc::invalid_sort_option);
}

// ---- Txn: keys written twice

TEST(txn_duplicates, two_puts_of_one_key) {
  EXPECT_EQ(check_txn(put_op("a") + put_op("a")), errc::duplicate_key);
  EXPECT_EQ(check_txn(put_op("a") + put_op("b")), errc::none);
  EXPECT_EQ(check_txn(otherwise(put_op("a") + put_op("a"))), errc::duplicate_key)
    << "the branch that will not run counts too";
  EXPECT_EQ(check_txn(put_op("a") + otherwise(put_op("a"))), errc::none)
    << "the two branches are two lists";
}

TEST(txn_duplicates, a_put_inside_a_delete_in_any_order) {
  EXPECT_EQ(check_txn(put_op("a") + delete_op("a")), errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a") + put_op("a")), errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "c") + put_op("b")), errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "c") + put_op("a")), errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "c") + put_op("c")), errc::none);
  EXPECT_EQ(check_txn(delete_op("b") + put_op("a") + put_op("ba")), errc::none);
  EXPECT_EQ(check_txn(delete_op("c", "a") + put_op("b")), errc::none) << "an empty range";
}

TEST(txn_duplicates, overlapping_deletes_are_allowed) {
  EXPECT_EQ(check_txn(delete_op("a", "c") + delete_op("b", "d") + delete_op("b")), errc::none);
  // Joined, they still end where the last one ends.
  EXPECT_EQ(check_txn(delete_op("a", "c") + delete_op("b", "d") + put_op("d")), errc::none);
  EXPECT_EQ(check_txn(delete_op("b", "d") + delete_op("a", "c") + put_op("c")),
            errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "z") + delete_op("b", "d") + put_op("y")),
            errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "b") + delete_op("c", "d") + put_op("b")), errc::none);
}

TEST(txn_duplicates, ranges_never_count) {
  const std::string range = R"(success { request_range { key: "a" range_end: "z" } } )";
  EXPECT_EQ(check_txn(range + range + put_op("b") + range), errc::none);
}

TEST(txn_duplicates, a_delete_from_a_key_on_is_overlooked) {
  EXPECT_EQ(check_txn(delete_op("a", "\\000") + put_op("b")), errc::none);
  EXPECT_EQ(check_txn(put_op("b") + delete_op("a", "\\000")), errc::none);
  EXPECT_EQ(check_txn(nested_op(delete_op("a", "\\000")) + put_op("b")), errc::none);
}

TEST(txn_duplicates, a_nested_list_belongs_to_its_parent) {
  EXPECT_EQ(check_txn(put_op("a") + nested_op(put_op("a"))), errc::duplicate_key);
  EXPECT_EQ(check_txn(put_op("a") + nested_op(otherwise(put_op("a")))), errc::duplicate_key);
  EXPECT_EQ(check_txn(nested_op(put_op("a")) + nested_op(put_op("a"))), errc::duplicate_key);
  EXPECT_EQ(check_txn(delete_op("a", "c") + nested_op(put_op("b"))), errc::duplicate_key);
  EXPECT_EQ(check_txn(nested_op(delete_op("a", "c")) + put_op("b")), errc::duplicate_key);
  EXPECT_EQ(check_txn(nested_op(nested_op(put_op("a"))) + put_op("a")), errc::duplicate_key);
  EXPECT_EQ(check_txn(nested_op(put_op("a") + put_op("a"))), errc::duplicate_key);
  EXPECT_EQ(check_txn(put_op("a") + nested_op(put_op("b")) + nested_op(put_op("c"))), errc::none);
}

TEST(txn_duplicates, branches_of_one_nested_transaction_exclude_each_other) {
  EXPECT_EQ(check_txn(nested_op(put_op("a") + otherwise(put_op("a")))), errc::none);
  EXPECT_EQ(check_txn(nested_op(delete_op("a") + otherwise(put_op("a")))), errc::none);
  EXPECT_EQ(check_txn(nested_op(put_op("a") + otherwise(put_op("a"))) + put_op("a")),
            errc::duplicate_key);
}

TEST(txn_duplicates, deletes_of_a_nested_transaction_meet_later_puts_only) {
  EXPECT_EQ(check_txn(nested_op(delete_op("a")) + nested_op(put_op("a"))), errc::duplicate_key);
  EXPECT_EQ(check_txn(nested_op(put_op("a")) + nested_op(delete_op("a"))), errc::none);
}

// ---- Txn: hostile shapes (checklist 111)

TEST(txn_check, a_nesting_beyond_the_operations_is_not_followed) {
  // Deeper than bytes from outside can be: see request_parser.
  TxnRequest request;
  auto* innermost = &request;
  for (int depth = 0; depth < 1000; ++depth)
    innermost = innermost->add_success()->mutable_request_txn();
  EXPECT_EQ(check(request), errc::too_many_ops);
  EXPECT_FALSE(is_read_only(request));
}

TEST(txn_check, many_deletes_and_puts_are_checked_in_reasonable_time) {
  // 64,800 operations in nested branches, none of which meet: about 1 MB.
  TxnRequest request;
  int keys = 0;
  auto name = [&keys](char kind) { return std::string{kind} + std::to_string(keys++); };
  for (int i = 0; i < 60; ++i) {
    auto* outer = request.add_success()->mutable_request_txn();
    for (int j = 0; j < 30; ++j) {
      auto* inner = outer->add_success()->mutable_request_txn();
      for (int k = 0; k < 18; ++k) {
        inner->add_success()->mutable_request_put()->set_key(name('p'));
        auto* deletion = inner->add_failure()->mutable_request_delete_range();
        deletion->set_key(name('d'));
        deletion->set_range_end(deletion->key() + "x");
      }
    }
  }
  auto begin = std::chrono::steady_clock::now();
  EXPECT_EQ(check(request), errc::none);
  // About 0.1 s; a quadratic check takes minutes.
  EXPECT_LT(std::chrono::steady_clock::now() - begin, std::chrono::seconds{10});
}

// ---- Txn: how it is served

TEST(txn_path, ranges_alone_in_both_branches_only_read) {
  auto read_only = [](const std::string& text) { return is_read_only(parse<TxnRequest>(text)); };
  EXPECT_TRUE(read_only(""));
  EXPECT_TRUE(read_only(R"(compare { key: "a" })"));
  EXPECT_TRUE(read_only(R"(success { request_range { key: "a" } })"));
  EXPECT_FALSE(read_only(R"(success { request_range { key: "a" } } )" + otherwise(put_op("a"))));
  EXPECT_FALSE(read_only(delete_op("a")));
  EXPECT_FALSE(read_only(nested_op(R"(success { request_range { key: "a" } })")))
    << "a nested transaction counts as a write";
}

TEST(txn_path, serializable_only_if_every_range_is) {
  auto serializable = [](const std::string& text) {
    return is_serializable(parse<TxnRequest>(text));
  };
  const std::string stale = R"(success { request_range { key: "a" serializable: true } } )";
  const std::string fresh = R"(success { request_range { key: "a" } } )";
  EXPECT_TRUE(serializable(stale + otherwise(stale)));
  EXPECT_FALSE(serializable(stale + fresh));
  EXPECT_FALSE(serializable(stale + otherwise(fresh)));
  EXPECT_TRUE(serializable(R"(compare { key: "a" })")) << "without operations it may be stale";
}

// ---- Size of the proposal

std::size_t put_bytes(std::size_t value_bytes) {
  PutRequest request;
  request.set_key("k");
  request.set_value(std::string(value_bytes, 'v'));
  return request.ByteSizeLong();
}

TEST(proposal_size, counts_what_etcd_wraps_around_the_request) {
  // Observed on etcd with a member id whose request ids take 10 bytes: 18 bytes more than the
  // request. Ours are counted with 9.
  EXPECT_EQ(proposal_size(command_kind::put, 1'572'846), 1'572'846u + 17u);
  EXPECT_EQ(proposal_size(command_kind::txn, 0), 13u + 2u);
  EXPECT_EQ(proposal_size(command_kind::compact, 127), 13u + 2u + 127u);
  EXPECT_EQ(proposal_size(command_kind::delete_range, 128), 13u + 3u + 128u);
}

TEST(proposal_size, decides_to_the_byte) {
  constexpr std::size_t limit = 1'572'864;
  auto put = [](std::size_t value_bytes) {
    return check_proposal_size(command_kind::put, put_bytes(value_bytes), limit);
  };
  EXPECT_EQ(put(1'572'800), errc::none);
  EXPECT_EQ(put(1'572'840), errc::none);
  EXPECT_EQ(put(1'572'841), errc::request_too_large);
  EXPECT_EQ(put(1'600'000), errc::request_too_large);
  EXPECT_EQ(check_proposal_size(command_kind::put, put_bytes(1), 10), errc::request_too_large);
}

TEST(kv_checks, actions_that_nobody_knows_are_refused) {
  EXPECT_EQ(check_text<etcdserverpb::AlarmRequest>("action: DEACTIVATE"), errc::none);
  EXPECT_EQ(check_text<etcdserverpb::AlarmRequest>("action: 3"), errc::unknown_method);
  EXPECT_EQ(check_text<etcdserverpb::DowngradeRequest>("action: 3 version: '3.5'"),
            errc::unknown_method);
}

TEST(kv_checks, downgrade_is_to_the_release_before) {
  auto verdict = [](const std::string& version) {
    etcdserverpb::DowngradeRequest request;
    request.set_version(version);
    return check(request);
  };
  for (auto good : {"3.6", "3.6.0", "3.6.33", "3.6.0-rc.1", "3.6.0+meta"})
    EXPECT_EQ(verdict(good), errc::none) << good;
  for (auto other : {"3.7", "3.5", "3.8.0", "2.6", "4.6.1"})
    EXPECT_EQ(verdict(other), errc::invalid_downgrade_target) << other;
  for (auto bad :
       {"", "3", "v3.5", "3.", "3.5.", "3.5.x", "3.5-rc.1", "3.5.0.1", ".5", "3.99999999999"})
    EXPECT_EQ(verdict(bad), errc::wrong_downgrade_version_format) << bad;
  EXPECT_EQ(check_text<etcdserverpb::DowngradeRequest>("action: CANCEL version: 'x'"), errc::none);
}

TEST(kv_checks, a_put_is_found_on_either_way_and_at_any_depth) {
  auto puts = [](const std::string& text) { return can_put(parse<TxnRequest>(text)); };
  EXPECT_FALSE(puts(""));
  EXPECT_FALSE(puts("success { request_range { key: 'a' } } failure { request_delete_range { } }"));
  EXPECT_TRUE(puts("success { request_range { key: 'a' } } success { request_put { key: 'a' } }"));
  EXPECT_TRUE(puts("failure { request_put { key: 'a' } }"));
  EXPECT_TRUE(puts("failure { request_txn { success { request_txn { failure { request_put { key: "
                   "'a' } } } } } }"));
}

} // namespace
} // namespace troupe::service
