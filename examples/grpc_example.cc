// Appends records to a log by gRPC, and reads them back. docs/reference/grpc.md has the commands that build it.
//
//   ./grpc_example HOST:PORT          a server: clogd --grpc HOST:PORT
#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <iostream>
#include <string>

#include "log.grpc.pb.h"

using namespace clog_grpc::v1;

// Says what went wrong, and whether the record may be in the log all the same.
static int complain(const grpc::ClientContext &context, const grpc::Status &status)
{
	const auto &trailers = context.GetServerTrailingMetadata();
	const auto outcome = trailers.find("clog-outcome");
	const bool refused = outcome != trailers.end() && outcome->second == "refused";
	std::cerr << status.error_message() << (refused ? "" : " (it may yet be found in the log)") << "\n";
	return 1;
}

int main(int argc, char *argv[])
{
	const std::string server = argc > 1 ? argv[1] : "127.0.0.1:8400";
	const auto log = Log::NewStub(grpc::CreateChannel(server, grpc::InsecureChannelCredentials()));
	std::uint64_t first = 0;
	for (const char *value : {"one", "two", "three"}) {
		grpc::ClientContext context;
		ProduceRequest request;
		ProduceResponse response;
		request.mutable_record()->set_value(value);
		const grpc::Status status = log->Produce(&context, request, &response);
		if (!status.ok())
			return complain(context, status);
		if (std::string(value) == "one")
			first = response.offset();
	}
	// The stream waits for more records; it ends when it is cancelled.
	grpc::ClientContext context;
	ConsumeRequest request;
	ConsumeResponse response;
	request.set_offset(first);
	const auto records = log->ConsumeStream(&context, request);
	for (int i = 0; i < 3 && records->Read(&response); i++)
		std::cout << response.record().offset() << ": " << response.record().value() << "\n";
	context.TryCancel();
	return records->Finish().error_code() == grpc::StatusCode::CANCELLED ? 0 : 1;
}
