using System.Net.Security;
using System.Text;
using System.Text.Json;
using GaleLb.Rpc.Client;
using Grpc.Core;
using ServingStatus = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;

namespace GaleLb.Checks.Protocols;

/// <summary>Calls grpc.health.v1.Health/Check, and expects SERVING.</summary>
internal static class GrpcCheck
{
    public static async Task<CheckResult> RunAsync(CheckTarget target, CheckConnection connection)
    {
        await using Stream stream = connection.HandOver();
        if (stream is SslStream secure && secure.NegotiatedApplicationProtocol != SslApplicationProtocol.Http2)
            return CheckResult.Failed($"{target.EndPoint} does not offer HTTP/2 in its TLS handshake, which gRPC needs");
        string scheme = target.Check.Tls ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, service = target.Check.Service;
        if (!Uri.TryCreate($"{scheme}://{HttpCheck.AuthorityOf(target)}", UriKind.Absolute, out Uri? server))
            return CheckResult.Failed($"host {AnswerText.Quote(target.Check.Host)} is not a valid name for a gRPC server");
        try
        {
            ServingStatus status = await HealthCall.AskAsync(stream, server, service, connection.Timeout);
            string subject = service.Length == 0 ? "" : $" for {AnswerText.Quote(service)}";
            return status == ServingStatus.Serving
                ? CheckResult.Passed
                : CheckResult.OtherAnswer($"{target.EndPoint} answered {NameOf(status)}{subject}; SERVING was expected");
        }
        catch (RpcException error)
        {
            connection.Timeout.ThrowIfCancellationRequested();
            return CheckResult.Failed(Describe(target, error.Status, connection.Text));
        }
    }

    private static string Describe(CheckTarget target, Status failure, AnswerText text)
    {
        if (failure.DebugException is { } cause)
        {
            string hint = target.Check.Tls ? "" : " (a server with TLS needs tls = true)";
            return $"{target.EndPoint} answered no gRPC call{hint}: {AnswerText.Quote(cause.GetBaseException().Message)}";
        }

        string detail = failure.Detail.Length == 0 ? "" : $" with {text.Quote(Encoding.UTF8.GetBytes(failure.Detail))}";
        string expected = failure.StatusCode switch
        {
            StatusCode.Unimplemented => "a server with gRPC's health service",
            StatusCode.NotFound => $"a health service that knows the service \"{target.Check.Service}\"",
            _ => "SERVING",
        };
        return $"{target.EndPoint} answered {NameOf(failure.StatusCode)}{detail}; {expected} was expected";
    }

    /// <summary>Spells a value as the specification of gRPC does, such as NOT_SERVING.</summary>
    private static string NameOf<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseUpper.ConvertName(value.ToString());
}
