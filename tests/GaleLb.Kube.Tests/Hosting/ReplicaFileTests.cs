using System.Net;
using GaleLb.Kube.Hosting;

namespace GaleLb.Kube.Tests.Hosting;

public sealed class ReplicaFileTests
{
    private const string Template =
        """
        services = []
        [private_interface]
        net_interface_private = "_INTERFACE_"
        [public_interface]
        net_interface_public = "_INTERFACE_"
        failover = "arp"
        [load_balancer_quorum]
        data_directory = "/data/_INSTALLATION_"
        addresses = [
            { ip = "10.0.0.1", port = 9090, source_addresses = ["10.0.0.51"] },
            { ip = "10.0.0.2", port = 9090, source_addresses = ["10.0.0.52"] },
            { ip = "10.0.0.3", port = 9090, source_addresses = ["10.0.1.53"] },
        ]
        """;

    [Fact]
    public void Fill_AddressOnTwoInterfaces_TakesTheOneWithTheSubnet() =>
        ReplicaFile.Fill(Template, "a1", Machine("10.0.0.2")).Should().ContainAll("private = \"eth1\"", "public = \"eth1\"", "/data/a1\"");

    [Theory]
    [InlineData("10.0.0.4", "a1", "", "this node has none of the replicas' addresses (10.0.0.1, 10.0.0.2, 10.0.0.3)*")]
    [InlineData("10.0.0.3", "a1", "", "the source address 10.0.1.53 is in no subnet of eth1 (10.0.0.0/24)*")]
    [InlineData("10.0.0.1", "a1", "\ncolour = 1", "lb.toml:14:*colour*")]
    [InlineData("10.0.0.1", "../a", "", "GALE_INSTALLATION: expected*")]
    [InlineData("10.0.0.1", null, "", "GALE_INSTALLATION: expected*")]
    public void Fill_Mistake_NamesIt(string address, string? installation, string more, string message) =>
        FluentActions.Invoking(() => ReplicaFile.Fill(Template + more, installation, Machine(address)))
            .Should().Throw<InvalidDataException>().WithMessage(message);

    [Fact]
    public void Write_MissingTemplate_IsWrongUsage()
    {
        using StringWriter errors = new();

        ReplicaFile.Write("/nonexistent/template", "/nonexistent/lb.toml", _ => "a1", errors).Should().Be(2);

        errors.ToString().Should().Match("gale-kube: */nonexistent/template*");
    }

    [Fact]
    public void Write_MistakeInTheEndOfTheFile_StopsOnlyAPodThatHasNoFileYet()
    {
        const string end = "addresses = [{ ip = '127.0.0.1', port = 9090 }]\n";
        string template = Path.GetTempFileName(), file = $"{template}.toml";
        File.WriteAllText(template, Template[..Template.IndexOf("addresses = [", StringComparison.Ordinal)]);
        try
        {
            (Write("wrong"), Write(end), Write("wrong")).Should().Be((2, 0, 0));

            File.ReadAllText(file).Should().EndWith(end);
        }
        finally
        {
            File.Delete(template);
            File.Delete(file);
        }

        int Write(string text) => ReplicaFile.Write(template, file, name => name == "GALE_END_OF_FILE" ? text : "a1", TextWriter.Null);
    }

    private static MachineAddress[] Machine(string address) =>
    [
        new("eth0", IPAddress.Parse("10.0.1.1"), 24),
        new("tunl0", IPAddress.Parse(address), 32),
        new("eth1", IPAddress.Parse(address), 24),
    ];
}
