using GaleLb.State.Pools;

namespace GaleLb.State.Tests.Pools;

public sealed class AddressRangeTests
{
    [Theory]
    [InlineData("198.51.100.7", "198.51.100.7", "198.51.100.7", "1")]
    [InlineData("203.0.113.0-203.0.113.255", "203.0.113.0", "203.0.113.255", "256")]
    [InlineData("203.0.113.0/24", "203.0.113.1", "203.0.113.254", "254")]
    [InlineData("203.0.113.4/30", "203.0.113.5", "203.0.113.6", "2")]
    [InlineData("203.0.113.4/31", "203.0.113.4", "203.0.113.5", "2")]
    [InlineData("203.0.113.4/32", "203.0.113.4", "203.0.113.4", "1")]
    [InlineData("2001:db8::100/120", "2001:db8::101", "2001:db8::1ff", "255")]
    [InlineData("2001:db8::/127", "2001:db8::", "2001:db8::1", "2")]
    [InlineData("2001:db8::/32", "2001:db8::1", "2001:db8:ffff:ffff:ffff:ffff:ffff:ffff", "79228162514264337593543950335")]
    public void Parse_EachForm_GivesTheAddressesThatCanBeAssigned(string text, string first, string last, string size)
    {
        AddressRange range = AddressRange.Parse(text);

        range.Check().Should().BeNull();
        ($"{range.First.ToAddress()}", $"{range.Last.ToAddress()}", $"{range.Size}", $"{range}").Should().Be((first, last, size, text));
    }

    [Theory]
    [InlineData("")]
    [InlineData("10.1")]
    [InlineData("010.0.0.1")]
    [InlineData("10.0.0.1-20")]
    [InlineData("10.0.0.1-10.0.0.2-10.0.0.3")]
    [InlineData("10.0.0.0/33")]
    [InlineData("10.0.0.0/")]
    [InlineData("2001:db8::1%eth0")]
    public void TryParse_AnotherForm_Fails(string text) => AddressRange.TryParse(text, out _).Should().BeFalse();

    [Theory]
    [InlineData("10.0.0.9-10.0.0.1", "ends before it begins")]
    [InlineData("10.0.0.1-2001:db8::1", "mixes IPv4 and IPv6")]
    [InlineData("10.0.0.1/24", "has bits set*")]
    [InlineData("255.255.255.255/1", "has bits set*")]
    [InlineData("ffff::1/0", "has bits set*")]
    [InlineData("::/0", "includes unspecified*")]
    [InlineData("126.0.0.0/7", "includes loopback*")]
    [InlineData("223.255.255.0-224.0.0.1", "includes multicast*")]
    [InlineData("::ffff:10.0.0.1", "includes IPv4-mapped*")]
    [InlineData("fe80::/64", "includes link-local*")]
    public void Check_AddressesThatNoServiceCanHave_AreNamed(string text, string fault) =>
        AddressRange.Parse(text).Check().Should().Match(fault);

    [Theory]
    [InlineData("10.0.0.1-10.0.0.4", false)]
    [InlineData("10.0.0.1-10.0.0.5", true)]
    [InlineData("10.0.0.7-10.0.0.9", true)]
    [InlineData("10.0.0.8-10.0.0.9", false)]
    public void Overlaps_RangeOnEitherSide_NeedsACommonAddress(string other, bool overlaps) =>
        AddressRange.Parse("10.0.0.5-10.0.0.7").Overlaps(AddressRange.Parse(other)).Should().Be(overlaps);

    [Theory]
    [InlineData("192.0.2.0/x")]
    [InlineData("192.0.2.1-x")]
    public void Parse_TextOfAnotherForm_Throws(string text) => Assert.Throws<FormatException>(() => AddressRange.Parse(text));

    [Theory]
    [InlineData("192.0.2.1-192.0.2.9", "192.0.2.5")]
    [InlineData("192.0.2.5", "192.0.2.1-192.0.2.9")]
    public void Check_PoolsOverlap_BlamesTheLaterOne(string first, string second) =>
        (AddressPool.Check([new("a", [AddressRange.Parse(first)]), new("b", [AddressRange.Parse(second)])])?.Field)
            .Should().Be("pools.b.addresses");

    [Theory]
    [InlineData("a-1", 1, true)]
    [InlineData("A", 1, false)]
    [InlineData("a.b", 1, false)]
    [InlineData("a~", 1, false)]
    [InlineData("a", AddressPool.NamespacesMax + 1, false)]
    public void Check_Namespaces_AreAsInKubernetes(string name, int count, bool isValid)
    {
        AddressPool pool = new("a", [AddressRange.Parse("192.0.2.1")])
        {
            Namespaces = [.. Enumerable.Range(0, count).Select(n => $"{name}{n}")],
        };

        (AddressPool.Check([pool]) is null).Should().Be(isValid);
    }
}
