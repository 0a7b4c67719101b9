using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Reads the nodes in a file that another program writes. Each line has an address, which a port and a weight can follow:
/// <c>10.0.0.21:5432 50</c>. A <c>#</c> begins a comment.
/// </summary>
internal sealed class FileReader(NodeSource source, TimeProvider time) : ISourceReader
{
    private readonly RegularFile _file = new(source.Location, time);
    private string? _last;

    public async Task<SourceAnswer?> ReadAsync(ImmutableArray<NodeDefinition> present, CancellationToken stop)
    {
        string text = await _file.ReadAsync(stop);
        // A program may just be writing it.
        bool isComplete = text == _last;
        _last = text;
        return isComplete ? new SourceAnswer([.. Parse(text)], TimeSpan.Zero) : null;
    }

    private IEnumerable<NodeDefinition> Parse(string text)
    {
        int number = 0;
        foreach (string line in text.Split('\n'))
        {
            number++;
            string[] words = line.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            if (words.Length == 0)
                continue;
            int? givenWeight = words switch
            {
                [_] => source.Weight,
                [_, var word] => ParseWeight(word),
                _ => null,
            };
            if (givenWeight is not { } weight || !TryParse(words[0], out IPEndPoint? endpoint))
            {
                throw new SourceException(
                    $"{source.Location}:{number}: expected an address such as 10.0.0.21, 10.0.0.21:5432 or [fd00::21]:5432, and a weight "
                    + "or nothing");
            }
            yield return source.Define(endpoint.Address, endpoint.Port == 0 ? source.Port : (ushort)endpoint.Port, (ushort)weight);
        }
    }

    private static int? ParseWeight(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int weight) && weight <= NodeDescription.WeightMax
            ? weight
            : null;

    /// <summary>.NET would also read "1" and "010.0.0.1" as addresses.</summary>
    private static bool TryParse(string text, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out IPEndPoint? endpoint) =>
        IPEndPoint.TryParse(text, out endpoint)
        && (endpoint.AddressFamily == AddressFamily.InterNetworkV6 || text.Split(':')[0] == endpoint.Address.ToString());
}
