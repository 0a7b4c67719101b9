using System.Collections.Concurrent;
using PuppeteerSharp;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A browser from a package of the distribution, without a window.</summary>
public sealed class Browser : IAsyncDisposable
{
    private static readonly string[] Commands = ["chromium-headless-shell", "chromium", "google-chrome", "google-chrome-stable"];

    private readonly IBrowser _browser;

    private Browser(IBrowser browser) => _browser = browser;

    /// <summary>The path of the browser; null if none is installed.</summary>
    public static string? Executable { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .SelectMany(_ => Commands, Path.Combine).FirstOrDefault(File.Exists);

    public static async Task<Browser> StartAsync() => new(await Puppeteer.LaunchAsync(new LaunchOptions
    {
        ExecutablePath = Executable,
        Timeout = (int)Eventually.Limit.TotalMilliseconds,
        Args = ["--no-sandbox", "--no-proxy-server"], // its sandbox does not work for root
    }));

    public async Task<DashboardPage> OpenAsync(Uri url, int width = 1280, int height = 900, bool isDark = false)
    {
        var page = await _browser.NewPageAsync();
        page.DefaultNavigationTimeout = (int)Eventually.Limit.TotalMilliseconds;
        await page.SetViewportAsync(new ViewPortOptions { Width = width, Height = height, DeviceScaleFactor = 1 });
        await page.EmulateMediaFeaturesAsync(
            [new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = isDark ? "dark" : "light" }]);
        var opened = new DashboardPage(page);
        await page.GoToAsync(url.AbsoluteUri);
        return opened;
    }

    public ValueTask DisposeAsync() => _browser.DisposeAsync();
}

/// <summary>Uses the dashboard like a person: by visible texts and clicks.</summary>
public sealed class DashboardPage : IAsyncDisposable
{
    private readonly IPage _page;
    private readonly ConcurrentQueue<string> _errors = [];

    internal DashboardPage(IPage page)
    {
        _page = page;
        page.PageError += (_, error) => _errors.Enqueue(error.Message);
        page.Console += (_, said) =>
        {
            // Chromium also reports failed requests here, but the page handles them.
            if (said.Message.Type == ConsoleType.Error
                && !said.Message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
            {
                _errors.Enqueue(said.Message.Text);
            }
        };
    }

    /// <summary>Script errors, and requests that the Content-Security-Policy has blocked.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    public Task<string> TitleAsync() => _page.GetTitleAsync();

    /// <summary>Waits until an element shows a text.</summary>
    public Task SeesAsync(string text, string selector = "body") =>
        Eventually.HoldsAsync($"{selector} shows \"{text}\"", async () => await FindAsync(selector, text) is not null);

    /// <summary>Clicks the first element with this text.</summary>
    public Task ClickAsync(string text, string selector = "button, a, summary") =>
        Eventually.HoldsAsync($"{selector} with \"{text}\" is clicked", async () =>
        {
            if (await FindAsync(selector, text) is not { } element)
            {
                return false;
            }

            try
            {
                await element.ClickAsync();
                return true;
            }
            catch (PuppeteerException error) when (error.Message.Contains("detached", StringComparison.Ordinal))
            {
                // The page has replaced the element before the click.
                return false;
            }
        });

    public async Task TypeAsync(string field, string text) => await _page.TypeAsync($"[name={field}]", text);

    /// <summary>Waits until the page asks for a token, and enters that of the replica which serves it.</summary>
    public async Task EnterLocalTokenAsync(int replica)
    {
        await SeesAsync("Token", "dialog label");
        await TypeAsync("token", LocalTokenHandler.Read(Topology.Replica(replica)) + "\n");
    }

    public async Task GoAsync(string view)
    {
        await ClickAsync(view, "header nav a");
        await SeesAsync(view, "header nav a[aria-current]");
    }

    /// <summary>Saves a screenshot.</summary>
    public Task PictureAsync(string path) => _page.ScreenshotAsync(path);

    /// <summary>Saves a screenshot that ends just below the first element with this text, so that no line is cut.</summary>
    public async Task PictureAsync(string path, string text, string selector)
    {
        const int margin = 14;
        await SeesAsync(text, selector);
        var box = await (await FindAsync(selector, text))!.BoundingBoxAsync();
        await _page.ScreenshotAsync(
            path, new ScreenshotOptions { Clip = new() { Width = _page.Viewport.Width, Height = box.Y + box.Height + margin } });
    }

    public ValueTask DisposeAsync() => _page.DisposeAsync();

    private async Task<IElementHandle?> FindAsync(string selector, string text) => await _page.EvaluateFunctionHandleAsync(
        "(selector, text) => [...document.querySelectorAll(selector)].find((element) => element.innerText?.includes(text) && "
        + "element.checkVisibility())",
        selector, text) as IElementHandle;
}

/// <summary>Marks a test that needs a browser. It is skipped if none is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() =>
        Skip = new RootFactAttribute().Skip
        ?? (Browser.Executable is null ? "no browser is installed: ./build.sh deps, or apt-get install chromium" : null);
}
