namespace GaleLb.Cli.Tests.Import;

public sealed class ImportedInterfacesTests
{
    [Theory]
    [InlineData("/24", "10.0.2.0/24")]
    [InlineData("/32", "SUBNET")]
    [InlineData("", "SUBNET")]
    public async Task Import_InstancesOnTwoInterfaces_ListsBothAndNamesTheRoute(string length, string subnet)
    {
        ImportedFiles files = await ImportAsync(2, length);

        files.Run.Lines.Should().Contain("""net_interface_public = ["vlan1", "vlan2"]""");
        files.Notes.Should().ContainMatch($"*10.0.2.10: *ip route add {subnet} dev vlan2").And.NotContainMatch("*must be resolved*");
    }

    [Fact]
    public async Task Import_TooManyInterfaces_WritesAValidFileAndNamesTheRest() => (await ImportAsync(17, "/24")).Notes
        .Should().ContainMatch("*must be resolved: interface vlan17: a replica has at most 16 public interfaces*");

    private static Task<ImportedFiles> ImportAsync(int count, string length) => ImportedFiles.OfAsync(
        ("keepalived.conf", string.Join('\n', Enumerable.Range(1, count).Select(n => $$"""
            vrrp_instance v{{n}} {
                interface vlan{{n}}
                virtual_ipaddress {
                    10.0.{{n}}.10{{length}}
                }
            }
            virtual_server 10.0.{{n}}.10 80 {
                real_server 192.168.1.11 80 {
                }
            }
            """))));
}
