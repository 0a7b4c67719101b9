using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>Asks a name server one question (RFC 1035, section 4). It passes if the answer has no error and a record.</summary>
internal static class DnsCheck
{
    private const int HeaderBytes = 12;
    private const byte IsResponse = 0x80, IsTruncated = 0x02, WantsRecursion = 0x01;

    private static readonly string[] Codes = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"];

    public static async Task<CheckResult> RunAsync(CheckTarget target, CheckConnection connection)
    {
        byte[] query = Query(target.Check);
        if (connection.IsUdp)
        {
            await connection.SendAsync(query);
            while (await connection.ReceiveAsync())
            {
                if (Judge(target, query, connection.Received) is { } result)
                    return result;
            }
        }
        else
        {
            await connection.SendAsync((byte[])[.. Number(query.Length), .. query]);
            if (await connection.ReceiveAsync(2)
                && await connection.ReceiveAsync(2 + BinaryPrimitives.ReadUInt16BigEndian(connection.Received))
                && Judge(target, query, connection.Received[2..]) is { } result)
            {
                return result;
            }
        }

        return connection.HasTimedOut && connection.Received.IsEmpty
            ? CheckResult.Late(target.EndPoint, connection.IsUdp)
            : CheckResult.Failed($"{target.EndPoint} answered {connection.Text.Hex(connection.Received)}; an answer of DNS was expected");
    }

    private static byte[] Query(ServiceCheck check) =>
    [
        .. RandomNumberGenerator.GetBytes(2), WantsRecursion, 0, .. Number(1), .. new byte[6],
        .. check.Query.Split('.', StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)),
        0, .. Number(check.QueryType), .. Number(1),
    ];

    private static byte[] Number(int value) => [(byte)(value >> 8), (byte)value];

    /// <returns>Null if the message is no answer to the query.</returns>
    private static CheckResult? Judge(CheckTarget target, ReadOnlySpan<byte> query, ReadOnlySpan<byte> answer)
    {
        if (answer.Length < HeaderBytes || !answer.StartsWith(query[..2]) || (answer[2] & IsResponse) == 0)
            return null;
        string asked = $"{target.Check.Query} {target.Check.QueryTypeName}";
        // An error need not repeat the question.
        if ((answer[3] & 0x0F) is > 0 and int code)
            return CheckResult.Failed($"{target.EndPoint} answered {(code < Codes.Length ? Codes[code] : $"error {code}")} for {asked}");
        if (answer.Length < query.Length || !Ascii.EqualsIgnoreCase(answer[HeaderBytes..query.Length], query[HeaderBytes..]))
            return null;
        // The records may not fit into a datagram.
        return BinaryPrimitives.ReadUInt16BigEndian(answer[6..]) > 0 || (answer[2] & IsTruncated) != 0
            ? CheckResult.Passed
            : CheckResult.Failed($"{target.EndPoint} answered without a record for {asked}");
    }
}
