using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Real servers read the PROXY protocol header, configured as docs/operations/client-addresses.md describes it.</summary>
public sealed class ProxyServerTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("gale-servers-").FullName;

    /// <summary>Postfix reads it as another user.</summary>
    public ProxyServerTests() => Shell.Run("chmod", "755", _directory);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>Uploads a file over TLS 1.3 and HTTP/2, and compares the download with it.</summary>
    [ServerTheory("nginx")]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Tc, true)]
    public void Nginx_WithTlsAndHttp2_LogsTheClientAndGetsWholeFiles(XdpMode mode, bool six)
    {
        const int Bytes = 20_000_000;
        using ECDsa key = ECDsa.Create();
        using X509Certificate2 certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText($"{_directory}/node.pem", certificate.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem());
        File.WriteAllBytes($"{_directory}/sent", RandomNumberGenerator.GetBytes(Bytes));
        File.WriteAllText($"{_directory}/nginx.conf", $$"""
            daemon off; master_process off; user root; pid {{_directory}}/pid; error_log {{_directory}}/errors;
            events {}
            http {
                log_format client "$remote_addr $server_protocol $ssl_protocol $status"; access_log {{_directory}}/log client;
                client_max_body_size 0; client_body_temp_path {{_directory}}/body;
                proxy_temp_path {{_directory}}/body; fastcgi_temp_path {{_directory}}/body;
                uwsgi_temp_path {{_directory}}/body; scgi_temp_path {{_directory}}/body;
                server {
                    listen [::]:{{Lab.TargetPort}} ipv6only=off ssl http2 proxy_protocol;
                    ssl_certificate {{_directory}}/node.pem; ssl_certificate_key {{_directory}}/node.pem; ssl_protocols TLSv1.3;
                    set_real_ip_from 10.72.0.0/24; set_real_ip_from fd72::/64; real_ip_header proxy_protocol;
                    root {{_directory}}; dav_methods PUT;
                }
            }
            """);
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, mode, six, "sbin/nginx", "-e", "stderr", "-c", $"{_directory}/nginx.conf");
        string url = $"https://{new IPEndPoint(six ? Lab.VipSix : Lab.VipOne, Lab.ServicePort)}/file";

        lab.Client.Run("curl", "-fsSk", "--http2", "-T", $"{_directory}/sent", url);
        lab.Client.Run("curl", "-fsSk", "--http2", "-o", $"{_directory}/received", url);

        File.ReadAllBytes($"{_directory}/received").AsSpan().SequenceEqual(File.ReadAllBytes($"{_directory}/sent")).Should().BeTrue();
        IPAddress client = six ? Lab.ClientOneSix : Lab.ClientOne;
        Wait.Until(() => Log().Length == 2, "both requests logged");
        Log().Should().Equal($"{client} HTTP/2.0 TLSv1.3 201", $"{client} HTTP/2.0 TLSv1.3 200");
    }

    [ServerTheory("haproxy")]
    [InlineData(false)]
    [InlineData(true)]
    public void HaProxy_BehindAService_LogsTheClient(bool six)
    {
        File.WriteAllText($"{_directory}/haproxy.cfg", $$"""
            global
              log stdout format raw local0
            defaults
              mode http
              timeout client 60s
            frontend web
              bind :::{{Lab.TargetPort}} v4v6
              log global
              log-format "%ci"
              tcp-request connection expect-proxy layer4 if { src 10.72.0.0/24 fd72::/64 }
              http-request return status 200

            """);
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, XdpMode.Native, six, "sbin/haproxy", "-f", $"{_directory}/haproxy.cfg");

        lab.Client.Run("curl", "-fsS", $"http://{new IPEndPoint(six ? Lab.VipSix : Lab.VipOne, Lab.ServicePort)}/");

        Wait.Until(() => Log().Length == 1, "the request logged");
        Log().Should().Equal($"{(six ? Lab.ClientOneSix : Lab.ClientOne)}");
    }

    /// <summary>The server speaks first.</summary>
    [ServerTheory("postfix")]
    [InlineData(false)]
    [InlineData(true)]
    public void Postfix_BehindAService_LogsTheClient(bool six)
    {
        const string Greeted = """
            import smtplib, sys
            with smtplib.SMTP(sys.argv[1], int(sys.argv[2]), timeout=60) as s: print(s.ehlo("client")[0])
            """;
        foreach (string directory in (string[])["queue/pid", "queue/private", "queue/public", "data", "etc"])
            Directory.CreateDirectory($"{_directory}/{directory}");
        Shell.Run("chown", "-R", "daemon", $"{_directory}/data", $"{_directory}/queue");
        File.WriteAllText($"{_directory}/etc/main.cf", $"""
            compatibility_level = 3.6
            mail_owner = daemon
            setgid_group = mail
            daemon_directory = {ServerTheoryAttribute.Unpacked}/usr/lib/postfix/sbin
            meta_directory = {_directory}/etc
            import_environment = MAIL_CONFIG LD_LIBRARY_PATH
            alias_maps =
            queue_directory = {_directory}/queue
            data_directory = {_directory}/data
            maillog_file = {_directory}/log
            maillog_file_prefixes = {_directory}
            myhostname = node.test
            inet_interfaces = all
            inet_protocols = all
            local_recipient_maps =

            """);
        File.WriteAllText($"{_directory}/etc/master.cf", $"""
            {Lab.TargetPort} inet n - n - - smtpd
              -o smtpd_upstream_proxy_protocol=haproxy
            postlog unix-dgram n - n - 1 postlogd
            anvil unix - - n - 1 anvil
            rewrite unix - - n - - trivial-rewrite

            """);
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, XdpMode.Native, six, "lib/postfix/sbin/master", "-c", $"{_directory}/etc");

        lab.Client.Run("/usr/bin/python3", "-c", Greeted, $"{(six ? Lab.VipSix : Lab.VipOne)}", $"{Lab.ServicePort}").Trim()
            .Should().Be("250");

        Wait.Until(() => Log().Any(line => line.Contains("disconnect from")), "the connection logged");
        Log().Should().Contain(line => line.EndsWith($"]: connect from unknown[{(six ? Lab.ClientOneSix : Lab.ClientOne)}]"));
    }

    private string[] Log() => File.Exists($"{_directory}/log") ? File.ReadAllLines($"{_directory}/log") : [];

    /// <summary>Starts a server on the first node, and the data plane with a service for it.</summary>
    /// <param name="program">Its path below /usr. Its output goes to the log.</param>
    private KernelDataPlane Start(Lab lab, XdpMode mode, bool six, string program, params string[] arguments)
    {
        lab.Nodes[0].Start(
            "sh",
            [
                "-c", "echo; exec env \"$@\" >>\"$0\"", $"{_directory}/log", $"LD_LIBRARY_PATH={ServerTheoryAttribute.Libraries}",
                $"{ServerTheoryAttribute.Unpacked}/usr/{program}", .. arguments,
            ]);
        IPAddress node = six ? Lab.NodeOneSix : Lab.NodeOne;
        Wait.Until(() => lab.Nodes[0].Run("ss", "-Hltn", $"sport = :{Lab.TargetPort}").Length > 0, "the server listens");
        KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { ProxyProtocol = true })], [Tables.Ring(0, 0)],
            [Tables.Node(0, node)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");
        return plane;
    }
}
