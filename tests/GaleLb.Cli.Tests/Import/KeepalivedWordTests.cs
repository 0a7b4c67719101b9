namespace GaleLb.Cli.Tests.Import;

/// <summary>
/// What becomes of single settings of keepalived. A ";" separates lines. In the notes, "!" marks one that must be resolved.
/// </summary>
public sealed class KeepalivedWordTests
{
    private const string Http = "check = { type = \"http\", ";

    /// <param name="service">Begins on line 4, after direct routing and the scheduler wrr.</param>
    /// <param name="server">The content of the first real server. The second one has only the weight 20.</param>
    [Theory]
    [InlineData(
        "#", "weight 1", "nodes = [{ name = \"10.0.0.1\", weight = 1 }, { name = \"10.0.0.2\", weight = 20 }]|flow_grace = \"0s\"", "")]
    [InlineData("lb_algo rr", "weight 1", "no nodes =", "")]
    [InlineData("lb_algo mh", "", "hash = \"source\"", "")]
    [InlineData("lb_algo mh;mh-port", "", "no hash", "")]
    [InlineData("lb_algo wlc", "", "no scheduler", "4: scheduler wlc")]
    [InlineData("lb_algo wlc;lb_kind NAT", "", "scheduler = \"least_connections\"", "1: NAT: *source_nat*proxy_protocol")]
    [InlineData("lb_algo fo;lb_kind NAT", "uthreshold 5", "backup_nodes = [\"10.0.0.1\"]|max_connections = 5", "1: NAT|6: scheduler fo")]
    [InlineData("lb_algo lblc", "", "", "4: ! scheduler lblc")]
    [InlineData("persistence_timeout 50", "", "hash = \"source\"", "4: persistence: *not by a table")]
    [InlineData("inhibit_on_failure", "", "flow_grace = \"forever\"", "")]
    [InlineData("#", "lvs_method TUN", "forwarding = \"l3\"", "8: ! this server has another forwarding method")]
    [InlineData("frobnicate", "magic", "", "4: frobnicate: *not know*line 6 (magic)")]
    public async Task Import_Setting_IsConvertedOrNoted(string service, string server, string lines, string notes) =>
        (await ImportAsync(service, $"{server};}};real_server 10.0.0.2 80 {{;weight 20")).Has(lines, notes);

    [Theory]
    [InlineData(
        "#", "HTTP_GET {;url {;path /up;};}", Http + "path = \"/up\", status = \"200-299\", interval = \"5s\", timeout = \"5s\"", "")]
    [InlineData(
        "virtualhost a.example", "HTTP_GET {;url {;status_code 401;regex ok;};}", Http + "host = \"a.example\", status = 401, expect", "")]
    [InlineData("#", "SSL_GET {;url {;path /a;digest 00;};url {;path /b;};}", "check = { type = \"https\"", "9: ! digest|11: ! url")]
    [InlineData("sorry_server 10.0.0.9 80", "HTTP_GET {;}", "backup_nodes = [\"10.0.0.9\"]", "4: 10.0.0.9 has no check")]
    [InlineData(
        "protocol UDP;delay_loop 2", "TCP_CHECK {;connect_timeout 2;}", "check = { port = 80, timeout = \"2s\", rise = 1, fall = 2 }", "")]
    [InlineData("protocol UDP", "DNS_CHECK {;}", "check = { type = \"dns\", query = \".\", query_type = \"SOA\"", "6: DNS_CHECK")]
    [InlineData("protocol UDP", "UDP_CHECK {;payload a 0b1;}", "check = { type = \"udp\", steps = [{ send_hex = \"0a0b01\" }]", "")]
    [InlineData("#", "TCP_CHECK {;nb_get_retry 5;}", "check = { interval = \"5s\", timeout = \"5s\", rise = 1, fall = 2 }", "")]
    [InlineData("#", "TCP_CHECK {;};HTTP_GET {;}", Http, "")]
    [InlineData("#", "TCP_CHECK {;};MISC_CHECK {;misc_path /bin/true;}", "", "8: ! MISC_CHECK")]
    [InlineData("#", "TCP_CHECK {;connect_ip 10.0.0.7;}", "", "7: ! connect_ip")]
    public async Task Import_Check_IsConvertedOrNoted(string service, string server, string lines, string notes) =>
        (await ImportAsync(service, server)).Has(lines, notes);

    [Fact]
    public async Task Import_AliasInPlaceOfAnInterface_NamesTheLine() =>
        (await ImportAsync("#", "};};vrrp_instance a {;interface eth0:1;virtual_ipaddress {;203.0.113.10")).Has(
            "", "9: ! interface eth0:1");

    /// <summary>With NAT, keepalived also moves the address of the servers' gateway.</summary>
    [Fact]
    public async Task Import_AddressWithoutAService_DoesNotDecideTheInterface() =>
        (await ImportAsync("#", "};};vrrp_instance a {;interface eth1;virtual_ipaddress {;10.0.0.254;203.0.113.10 dev eth2")).Has(
            "net_interface_public = \"eth2\"", "11: 10.0.0.254: no service");

    private static Task<ImportedFiles> ImportAsync(string service, string server) => ImportedFiles.OfAsync((
        "keepalived.conf",
        $"virtual_server 203.0.113.10 80 {{;lb_kind DR;lb_algo wrr;{service};real_server 10.0.0.1 80 {{;{server};}};}}".Replace(
            ';', '\n')));
}
