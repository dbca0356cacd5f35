#pragma once

#include "apps/troupectl/text/printer.hpp"

/// What the formats are made of.
namespace troupe::ctl {

std::unique_ptr<printer> make_simple_printer(print_options options, std::ostream& out,
                                             std::ostream& err);
std::unique_ptr<printer> make_fields_printer(print_options options, std::ostream& out);
std::unique_ptr<printer> make_json_printer(print_options options, std::ostream& out);
std::unique_ptr<printer> make_table_printer(print_options options, std::ostream& out);
std::unique_ptr<printer> make_protobuf_printer(std::ostream& out);

/// A heading and rows of as many cells: `table` frames them, `simple` joins the cells with ", ".
struct rows {
  std::vector<std::string> heading;
  std::vector<std::vector<std::string>> lines;
};

rows rows_of(const pb::MemberListResponse& response);
rows rows_of(const std::vector<endpoint_health>& all);
rows rows_of(const std::vector<endpoint_status>& all);
rows rows_of(const std::vector<endpoint_hash>& all);
rows rows_of(const kv_hash_status& one);
rows rows_of(const snapshot_status& one);

/// The base of the formats that print lists as rows.
class rows_printer : public printer {
public:
  using printer::printer;

  void member_list(const pb::MemberListResponse& response) override {
    print_rows(rows_of(response));
  }
  void status(const std::vector<endpoint_status>& all) override {
    print_rows(rows_of(all));
  }
  void hash(const std::vector<endpoint_hash>& all) override {
    print_rows(rows_of(all));
  }
  void kv_hash(const kv_hash_status& one) override {
    print_rows(rows_of(one));
  }
  void snapshot(const snapshot_status& one) override {
    print_rows(rows_of(one));
  }

private:
  virtual void print_rows(rows all) = 0;
};

} // namespace troupe::ctl
