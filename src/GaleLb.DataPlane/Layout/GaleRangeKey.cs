namespace GaleLb.DataPlane.Layout;

public partial record struct GaleRangeKey
{
    /// <summary>The number of key bits before the port.</summary>
    private const uint AddressAndProtocolBits = 144;

    /// <summary>
    /// Returns the blocks that together cover the ports from <paramref name="first"/> to <paramref name="last"/>, at most 30.
    /// </summary>
    public static IEnumerable<GaleRangeKey> Cover(GaleAddress address, byte protocol, ushort first, ushort last)
    {
        for (int port = first; port <= last;)
        {
            int bits = 0;
            while (bits < 16 && port % (2 << bits) == 0 && port + (2 << bits) - 1 <= last)
                bits++;
            yield return new GaleRangeKey
            {
                PrefixLength = AddressAndProtocolBits + 16 - (uint)bits,
                Address = address,
                Protocol = protocol,
                Port = new Be16((ushort)port),
            };
            port += 1 << bits;
        }
    }
}
