using GaleLb.LoadBalancer.Hosting;

Logging.KeepLinesWhole();
#pragma warning disable RS0030 // The entry point chooses the clock.
return await CommandLine.RunAsync(args, Console.Out, Console.Error, TimeProvider.System);
