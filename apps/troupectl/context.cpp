#include "apps/troupectl/command.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/srv_endpoints.hpp"
#include "apps/troupectl/globals.hpp"
#include "apps/troupectl/password.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <limits>
#include <sstream>
#include <unistd.h>

namespace troupe::ctl {

context::context(const invocation& how, parsed_arguments parsed, terminal streams)
    : how(how), arguments(std::move(parsed.positional)), in(streams.in), out(streams.out),
      err(streams.err), in_is_terminal(streams.in_is_terminal),
      out_is_terminal(streams.out_is_terminal), err_is_terminal(streams.err_is_terminal),
      flags_(std::move(parsed.flags)) {}

void context::read_settings() {
  if (connection_)
    return;
  bool ours = !how.as_etcdctl() && flags_.given("output");
  require_usage(!ours || !flags_.given("write-out"),
                "`--output` and `--write-out` cannot be set at the same time, choose one");
  std::vector<std::string> environment;
  for (char** one = environ; *one != nullptr; ++one)
    environment.emplace_back(*one);
  apply_environment(flags_, environment, err);
  if (ours)
    flags_.set(*flags_.find("write-out"), flags_.text("output"));
  if (flags_.boolean("debug"))
    print_settings(flags_, err);
  auto connection = connection_of(flags_);
  printing_ = {.hex = flags_.boolean("hex"),
               .safe = how.makes_safe(out_is_terminal),
               .safe_errors = how.makes_safe(err_is_terminal),
               .bytes =
                 ours && !flags_.boolean("base64") ? bytes_form::readable : bytes_form::base64};
  printer_ = make_printer(flags_.text("write-out"), printing_, out, err);
  if (printer_ == nullptr)
    throw command_failed(exit_bad_feature, "unsupported output format");
  if (printing_.safe && flags_.text("write-out") == "protobuf")
    throw command_failed(exit_bad_feature, "protobuf output is binary; redirect it to a file "
                                           "or a program: ... -w protobuf > file");
  connection_ = std::move(connection);
}

const client_options& context::connection() {
  read_settings();
  if (!has_credentials_) {
    use_srv_endpoints(flags_, *connection_, err);
    for (const auto& problem : connection_->check_endpoints())
      err << "Warning: " << problem << '\n';
    connection_->load_credentials();
    if (connection_->credentials != nullptr)
      for (const auto& warning : connection_->credentials->warnings())
        err << "Warning: " << for_err(warning) << '\n';
    connection_->logs_unreachable = how.as_etcdctl();
    const auto& token = flags_.text("auth-jwt-token");
    connection_->session =
      token.empty() ? session_of(*this, flags_.text("user"), flags_.text("password"), "Password: ")
                    : std::make_shared<auth_session>(token);
    has_credentials_ = true;
  }
  return *connection_;
}

void context::allow_large_requests() {
  read_settings();
  if (connection_->max_request_bytes == 0)
    connection_->max_request_bytes = std::numeric_limits<int>::max();
}

client& context::client() {
  if (client_ == nullptr)
    client_ = std::make_unique<ctl::client>(connection());
  return *client_;
}

std::unique_ptr<client> context::client_of(std::vector<std::string> endpoints) {
  auto options = connection();
  // Other endpoints may belong to another cluster, so they get a login of their own.
  if (options.session != nullptr && options.session->can_log_in() && endpoints != options.endpoints)
    options.session =
      std::make_shared<auth_session>(options.session->user(), options.session->password());
  options.endpoints = std::move(endpoints);
  return std::make_unique<ctl::client>(std::move(options));
}

printer& context::display() {
  if (!how.as_etcdutl())
    read_settings();
  else if (printer_ == nullptr)
    printer_ = make_printer(flags_.text("write-out"), {.safe = out_is_terminal}, out, err);
  if (printer_ == nullptr)
    throw command_failed(exit_bad_feature, "unsupported output format");
  return *printer_;
}

printer& context::display_values_only() {
  read_settings();
  auto values_only = printing_;
  values_only.value_only = true;
  printer_ = make_printer("simple", values_only, out, err);
  return *printer_;
}

void context::try_display(const std::function<void(printer&)>& show) {
  if (how.as_etcdctl())
    return;
  read_settings();
  const auto& format = flags_.text("write-out");
  std::ostringstream nowhere;
  try {
    show(*make_printer(format, printing_, nowhere, nowhere));
  } catch (const command_failed&) {
    throw command_failed(exit_bad_feature,
                         format
                           + " not supported as output format of this command; nothing was sent");
  }
}

bool context::simple() {
  read_settings();
  return flags_.text("write-out") == "simple";
}

bool context::json_lines() {
  if (simple())
    return false;
  if (flags_.text("write-out") != "json")
    throw command_failed(exit_bad_feature, flags_.text("write-out")
                                             + " not supported as output format; choose simple or "
                                               "json");
  return true;
}

bytes_form context::form() {
  read_settings();
  return printing_.bytes;
}

std::string context::shown(std::string_view bytes) {
  read_settings();
  return printing_.hex ? go::escaped_hex(bytes) : safe_line(bytes);
}

std::string context::for_out(std::string_view text) const {
  return safe_text_if(how.makes_safe(out_is_terminal), text);
}

std::string context::for_err(std::string_view text) const {
  return safe_text_if(how.makes_safe(err_is_terminal), text);
}

void context::refuse_surplus(std::size_t most, std::string_view hint) const {
  if (!how.as_etcdctl() && arguments.size() > most)
    refuse_usage("unexpected argument " + go::quote(arguments[most]) + "; " + std::string{hint});
}

void context::check_output() {
  if (!out)
    throw command_failed(exit_io, "failed to write the output");
}

} // namespace troupe::ctl
