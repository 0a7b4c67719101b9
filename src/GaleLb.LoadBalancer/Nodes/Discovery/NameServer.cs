using System.Net;
using DnsClient;
using DnsClient.Protocol;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Asks one name server, and returns only answers that are complete and belong to the question.</summary>
/// <param name="timeout">The time for each of two attempts. The DNS library measures it with the real clock.</param>
internal sealed class NameServer(IPEndPoint address, TimeSpan timeout)
{
    /// <summary>
    /// Consul leaves out records that do not fit into a datagram, and does not say so. A forwarder in between may have offered it only
    /// 1,232 bytes, so an answer that comes near that size is read again by TCP.
    /// </summary>
    private const int CompleteBytesMax = 800;

    private LookupClient? _udp;
    private LookupClient? _tcp;
    private volatile bool _hasTcp;

    public IPEndPoint Address => address;

    /// <exception cref="NameServerException">There is no such answer.</exception>
    public async Task<IDnsQueryResponse> AskAsync(DnsQuestion question, CancellationToken stop)
    {
        if (address.Address.Equals(IPAddress.Any) || address.Address.Equals(IPAddress.IPv6Any))
            throw new NameServerException($"{address} is not the address of a server");
        IDnsQueryResponse answer = await AskAsync(_udp ??= Client(tcp: false), question, stop);
        if (answer.MessageSize > DnsQueryOptions.MaximumBufferSize || UncompressedBytes(answer) <= CompleteBytesMax)
            return answer;
        try
        {
            answer = await AskAsync(_tcp ??= Client(tcp: true), question, stop);
            _hasTcp = true;
            return answer;
        }
        catch (NameServerException) when (!_hasTcp)
        {
            // The server has only UDP, and says that its answer is complete.
            return answer;
        }
    }

    private async Task<IDnsQueryResponse> AskAsync(LookupClient client, DnsQuestion question, CancellationToken stop)
    {
        IDnsQueryResponse answer;
        try
        {
            answer = await client.QueryAsync(question, stop);
        }
        catch (Exception error)
        {
            stop.ThrowIfCancellationRequested();
            // The library has several exceptions for answers that it cannot read. Their messages contain the answer.
            bool isSilent = error is DnsResponseException { Code: DnsResponseCode.ConnectionTimeout }
                or DnsResponseException { InnerException: System.Net.Sockets.SocketException };
            throw new NameServerException($"{address} {(isSilent ? "does not answer" : "gives an answer that cannot be read")}", error)
            {
                IsSilent = isSilent,
            };
        }

        return FindFault(answer, question) is { } fault ? throw new NameServerException($"{address} {fault}") : answer;
    }

    private static string? FindFault(IDnsQueryResponse answer, DnsQuestion question) => answer.Header.ResponseCode switch
    {
        DnsHeaderResponseCode.Refused => "refuses the query",
        DnsHeaderResponseCode.ServerFailure => "answers SERVFAIL",
        // Some servers deny a name that has only records of the other type.
        not (DnsHeaderResponseCode.NoError or DnsHeaderResponseCode.NotExistentDomain) =>
            $"answers with error {(int)answer.Header.ResponseCode}",
        _ when answer.Questions is not [var repeated] || !IsSameQuestion(repeated, question) => "answers another question",
        DnsHeaderResponseCode.NoError when answer is
        { Answers.Count: 0, Header: { HasAuthorityAnswer: false, RecursionAvailable: false } } && !answer.Authorities.SoaRecords().Any() =>
            "neither has the name nor looks it up",
        _ => null,
    };

    private static bool IsSameQuestion(DnsQuestion one, DnsQuestion other) =>
        one.QuestionType == other.QuestionType && one.QuestionClass == other.QuestionClass
        && one.QueryName.Value.Equals(other.QueryName.Value, StringComparison.OrdinalIgnoreCase);

    /// <summary>Some releases of Consul cut an answer before they compress its names.</summary>
    private static int UncompressedBytes(IDnsQueryResponse answer) => answer.AllRecords.Sum(
        record => record.DomainName.Value.Length + 11 + (record is SrvRecord srv ? srv.Target.Value.Length + 7 : record.RawDataLength));

    /// <summary>Over UDP, the library itself turns to TCP if an answer says that it was cut.</summary>
    private LookupClient Client(bool tcp) => new(new LookupClientOptions(address)
    {
        UseCache = false,
        UseTcpOnly = tcp,
        Timeout = timeout,
        Retries = 1,
        ContinueOnDnsError = false,
        ContinueOnEmptyResponse = false,
    });
}

/// <summary>Name servers gave no usable answer to a question.</summary>
internal sealed class NameServerException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>There was no answer at all.</summary>
    public bool IsSilent { get; init; }
}
