#include "apps/troupectl/etcdctl/ids.hpp"

#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <optional>

namespace troupe::ctl {

namespace {

template <class Number>
Number checked(const go::parsed_number<Number>& parsed, const char* what) {
  if (!parsed.problem.empty())
    throw command_failed(exit_bad_arguments, std::string{"bad "} + what + " ID arg ("
                                               + parsed.problem + "), expecting ID in Hex");
  return parsed.value;
}

std::optional<pb::Member> look_up_member(context& it, const std::string& text, bool linearizable) {
  pb::MemberListRequest request;
  request.set_linearizable(linearizable);
  const auto list = it.client().call(request);
  const auto id = go::parse_uint(text, 16);
  std::vector<pb::Member> named;
  for (const auto& member : list.members()) {
    if (id.problem.empty() && member.id() == id.value)
      return member;
    // A member that has not started has no name.
    if (!text.empty() && member.name() == text)
      named.push_back(member);
  }
  if (named.size() > 1)
    throw command_failed(exit_error, "more than one member has the name " + go::quote(text)
                                       + "; pass an ID from 'member list'");
  return named.empty() ? std::nullopt : std::optional{named.front()};
}

} // namespace

std::int64_t lease_id(const std::string& text) {
  return checked(go::parse_int(text, 16), "lease");
}

pb::Member find_member(context& it, const std::string& id_or_name) {
  if (auto member = look_up_member(it, id_or_name, true))
    return std::move(*member);
  throw command_failed(exit_error, "no member has the name or ID " + go::quote(id_or_name)
                                     + "; see 'member list'");
}

std::uint64_t member_id(context& it, const std::string& id_or_name) {
  const auto id = go::parse_uint(id_or_name, 16);
  if (it.how.as_etcdctl())
    return checked(id, "member");
  if (!id.problem.empty())
    return find_member(it, id_or_name).id();
  // A name such as "db1" is hexadecimal too.
  const auto member = look_up_member(it, id_or_name, false);
  return member ? member->id() : id.value;
}

} // namespace troupe::ctl
