#include "apps/troupe-lab/cluster/stand_in_server.hpp"

#include "actors/cli/shell_word.hpp"
#include "apps/troupe-lab/cluster/stand_in.hpp"
#include "apps/troupe/options/server_options.hpp"

#include <boost/asio/read.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <fstream>
#include <iomanip>
#include <sstream>

namespace troupe::lab_cluster {

stand_in_server::stand_in_server(cluster_set& clusters)
    : clusters_{clusters},
      directory_{std::filesystem::absolute(std::filesystem::temp_directory_path()), "troupe-lab-"},
      listener_{io_, listen_for_stand_ins(directory_.path())} {
  const auto program = program_directory() + "/etcd";
  std::filesystem::create_directory(program_directory());
  std::ofstream{program} << fmt::format(
    "#!/bin/sh\nexec {} {} {} \"$@\"\n",
    cli::shell_word(std::filesystem::read_symlink("/proc/self/exe").string()), stand_in_command,
    cli::shell_word(directory_.path()));
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  listener_.accept([this](stream_listener::socket process) {
    std::erase_if(sessions_, [](const auto& each) {
      return each.wait_for(milliseconds{}) == std::future_status::ready;
    });
    sessions_.push_back(std::async(
      std::launch::async, [this, socket = std::move(process)]() mutable { serve(socket); }));
  });
  thread_ = std::jthread{[this] { io_.run(); }};
}

stand_in_server::~stand_in_server() {
  io_.stop();
}

std::string stand_in_server::program_directory() const {
  return directory_.path() + "/bin";
}

node_config stand_in_server::read_settings(const std::string& request) {
  std::istringstream words{request};
  std::filesystem::path working_directory;
  words >> working_directory;
  std::vector<std::string> arguments;
  options::environment variables;
  for (std::string name, value; words >> std::quoted(name) >> std::quoted(value);)
    if (name.empty())
      arguments.push_back(value);
    else
      variables[name] = value;

  const std::scoped_lock lock{directory_mutex_};
  const std::shared_ptr<void> go_back{nullptr, [own = std::filesystem::current_path()](void*) {
                                        std::ignore = ::chdir(own.c_str());
                                      }};
  std::filesystem::current_path(working_directory);
  auto config = options::read_command(arguments, variables).server.node;
  std::vector paths{&config.data_dir};
  if (auto& tls = config.client_tls)
    paths.append_range(std::array{&tls->certificate, &tls->key, &tls->ca, &tls->crl});
  for (auto* path : paths)
    if (!path->empty())
      *path = working_directory / *path;
  return config;
}

void stand_in_server::serve(stream_listener::socket& process) {
  boost::system::error_code ignored;
  const auto respond = [&](const std::string& text) {
    boost::asio::write(process, boost::asio::buffer(text + '\0'), ignored);
  };
  try {
    std::string request;
    boost::asio::read_until(process, boost::asio::dynamic_buffer(request), '\0');
    request.pop_back();
    clusters_.attach(read_settings(request), process.native_handle(), [&](const std::string& url) {
      respond(url.substr(url.rfind(':') + 1));
      boost::asio::read(process, boost::asio::dynamic_buffer(request), ignored);
    });
  } catch (const std::exception& error) {
    respond(error.what());
  }
  std::ignore = process.close(ignored);
}

} // namespace troupe::lab_cluster
