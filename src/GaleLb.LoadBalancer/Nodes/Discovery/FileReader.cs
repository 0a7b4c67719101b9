using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Reads the nodes in a file that another program writes. Each line has an address, which a port and a weight can follow:
/// <c>10.0.0.21:5432 50</c>. A <c>#</c> begins a comment.
/// </summary>
internal sealed class FileReader(NodeSource source, TimeProvider time)
{
    private readonly RegularFile _file = new(source.Location, time);
    private string? _last;

    /// <summary>Returns the nodes, and the result of <see cref="ReadDigest"/> for an equal copy; null if the file has changed.</summary>
    /// <exception cref="SourceException">The file cannot be read, or has an invalid line.</exception>
    public async Task<(ImmutableArray<NodeDefinition> Nodes, string Digest)?> ReadAsync(CancellationToken stop)
    {
        string text = await _file.ReadAsync(stop);
        // A program may just be writing it.
        bool isComplete = text == _last;
        _last = text;
        if (!isComplete)
            return null;
        Line[] lines = [.. Parse(source.Location, text)];
        return ([.. lines.Select(Define)], DigestOf(lines));
    }

    /// <summary>Reads this machine's copy for the leader. The call blocks as long as the file system does.</summary>
    public static HostAddresses ReadDigest(string path)
    {
        try
        {
            return new HostAddresses { FileDigest = DigestOf(Parse(path, RegularFile.Read(path))) };
        }
        catch (Exception error) when (error is SourceException or IOException or UnauthorizedAccessException)
        {
            return new HostAddresses { Failure = error.Message };
        }
    }

    /// <summary>Comments, blanks and the order of the lines make no difference.</summary>
    private static string DigestOf(IEnumerable<Line> lines)
    {
        string sorted = string.Join('\n', lines.Select(line => $"{line.Endpoint} {line.Weight}").Distinct().Order(StringComparer.Ordinal));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(sorted)));
    }

    private NodeDefinition Define(Line line) => source.Define(
        line.Endpoint.Address, line.Endpoint.Port == 0 ? source.Port : (ushort)line.Endpoint.Port, line.Weight ?? source.Weight);

    private static IEnumerable<Line> Parse(string path, string text)
    {
        int number = 0;
        foreach (string line in text.Split('\n'))
        {
            number++;
            string[] words = line.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            if (words.Length == 0)
                continue;
            ushort? weight = words is [_, var word] ? ParseWeight(word) : null;
            bool hasValidRest = words.Length == 1 || weight is not null;
            if (!hasValidRest || !TryParse(words[0], out IPEndPoint? endpoint))
            {
                throw new SourceException(
                    $"{path}:{number}: expected an address such as 10.0.0.21, 10.0.0.21:5432 or [fd00::21]:5432, and a weight or nothing");
            }
            yield return new Line(endpoint, weight);
        }
    }

    private static ushort? ParseWeight(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort weight) && weight <= NodeDescription.WeightMax
            ? weight
            : null;

    /// <summary>.NET would also read "1" and "010.0.0.1" as addresses.</summary>
    private static bool TryParse(string text, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out IPEndPoint? endpoint) =>
        IPEndPoint.TryParse(text, out endpoint)
        && (endpoint.AddressFamily == AddressFamily.InterNetworkV6 || text.Split(':')[0] == endpoint.Address.ToString());

    /// <param name="Endpoint">Its port is 0 if the line has none.</param>
    private readonly record struct Line(IPEndPoint Endpoint, ushort? Weight);
}
