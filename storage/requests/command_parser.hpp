#pragma once

#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

namespace troupe::apply {

/// Returns the request in a command of the log.
template <class Request>
Request parse(const command& what) {
  Request request;
  ensure(service::parse_accepted(request, what.body.view()),
         "a request in the log was validated before it was proposed");
  return request;
}

} // namespace troupe::apply
