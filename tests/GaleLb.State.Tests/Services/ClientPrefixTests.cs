using System.Net;
using GaleLb.State.Blocks;

namespace GaleLb.State.Tests.Services;

public sealed class ClientPrefixTests
{
    [Theory]
    [InlineData("2001:db8::", 0, "::/0", false)]
    [InlineData("::", 0, "::/0", true)]
    [InlineData("2001:db8::", 32, "2001:db8::/32", true)]
    [InlineData("0.0.0.0", 0, "0.0.0.0/0", true)]
    [InlineData("192.0.2.1", 24, "192.0.2.1/24", false)]
    public void CheckNew_BitsAfterThePrefix_AreRefused(string address, byte length, string normal, bool isValid)
    {
        ClientPrefix prefix = new(IPAddress.Parse(address), length);

        (prefix.Normalize().ToString(), prefix.CheckNew() is null).Should().Be((normal, isValid));
    }
}
