package handler

import _ "plugin.local/jobqhttp/jobq/jobqhttp"
